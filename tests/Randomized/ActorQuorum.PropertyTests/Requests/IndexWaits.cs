using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Requests;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Requests;

/// <summary>
/// A wait for a log index must end exactly once, when that index is applied, and never with the result of another command.
/// </summary>
internal static class IndexWaits
{
    private const int MaxReads = 1 << 20;

    [PropertyTest("index-waits", seeds: 4)]
    public static void A_wait_for_a_log_index_ends_once_and_with_its_own_result(ulong seed)
    {
        var random = new Random((int)seed);
        var waiters = new IndexWaiters();
        var log = Enumerable.Range(1, 200).Select(index => new Slot(
            new(index, random.Next(1, 3), EntryKind.Command, default), IsInSnapshot: random.OneIn(5), PickResult(),
            [.. Enumerable.Range(0, 4).Select(_ => random.OneIn(4) ? null : PickResult())])).ToList();
        var expected = log.OrderBy(_ => random.Next()).SelectMany(slot => AddWaits(random, waiters, slot)).ToLookup(wait => wait.Index);
        foreach (var (entry, isInSnapshot, result, outcomes) in log)
        {
            var commands = expected[entry.Index].Where(wait => wait.Result is not null || wait.Outcome != WaitOutcome.Applied).ToList();
            if (commands.TrueForAll(wait => wait.Result is not null)) waiters.IsOwn(entry).ShouldBe(commands.Count > 0);
            if (!isInSnapshot) waiters.CompleteCommands(entry, result, outcomes);
            waiters.TakeCompleted(entry.Index).ToList().ShouldBe(expected[entry.Index], ignoreOrder: true);
        }

        // A node that has stopped applying keeps a limited number of reads, but all waits of its background tasks.
        if (seed % 4 != 0) return;

        for (var left = MaxReads + random.Next(1, 100); left > 0; left--) waiters.AddRead(left, long.MaxValue);
        waiters.AddRead(-1, long.MaxValue);
        waiters.ReadCount.ShouldBe(MaxReads + 1);

        CommandResult PickResult() => new(0, null, random.Next(), default);
    }

    private static IEnumerable<CompletedWait> AddWaits(Random random, IndexWaiters waiters, Slot slot)
    {
        var index = slot.Entry.Index;
        foreach (var id in random.Few(2, () => random.Next(-1000, 1000)))
        {
            waiters.AddRead(id, index);
            yield return new(id, WaitOutcome.Applied, index);
        }

        foreach (var term in random.Few(2, () => random.Next(1, 3)).Distinct())
        {
            var hasOutcomes = random.OneIn(2);
            var ids = hasOutcomes ? random.Few(4, () => random.NextInt64(1, 5)) : [random.Next()];
            if (hasOutcomes) waiters.AddOutcomes(index, term, ids);
            else waiters.AddCommand(new(ids[0], index, term));
            foreach (var id in ids.Distinct())
            {
                var result = hasOutcomes ? slot.Outcomes[Array.IndexOf(ids, id)] : slot.Result;
                if (slot.IsInSnapshot) yield return new(id, WaitOutcome.Unknown, index);
                else if (term != slot.Entry.Term || result is null) yield return new(id, WaitOutcome.Replaced, index);
                else yield return new(id, WaitOutcome.Applied, index, result);
            }
        }
    }

    private sealed record Slot(Entry Entry, bool IsInSnapshot, CommandResult Result, CommandResult?[] Outcomes);
}
