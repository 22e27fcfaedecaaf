using System.Runtime.CompilerServices;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// A query merges the events of clusters that respond in any order. Each cluster must wait for the former owners of its slices, but not
/// again after the query has resumed.
/// </summary>
internal static class QueryMergeProperties
{
    [PropertyTest("query-cluster-order", seeds: 1)]
    public static void A_query_reads_the_former_owners_of_a_slice_first(ulong seed) => FakeJournal.Run(seed, rounds: 20, async random =>
    {
        var site = new FakeJournal(random) { Keys = [new("j")] };
        var hasData = false;
        for (var count = random.Next(1, 4); count > 0; count--)
        {
            hasData |= random.OneIn(2);
            foreach (var id in hasData ? random.Few(6, () => $"{random.Next()}") : [])
                await (await site.Connect().StartAsync(id)).PersistAsync(0);
            await site.GrowAsync();
        }

        var topology = await site.Connect().Journal.RequireAllAsync(default);
        for (var workers = 1; workers < 7; workers++)
        {
            var start = JournalPosition.Start.For(SliceRange.ForWorker(random.Next(workers), workers));
            var end = await ReadAsync(random, topology, start, mayWait: hasData);
            await ReadAsync(random, topology, end, mayWait: false);
        }
    });

    private static async Task<JournalPosition> ReadAsync(Random random, JournalTopology topology, JournalPosition start, bool mayWait)
    {
        var chains = Enumerable.Range(0, SliceRange.Count).Where(start.Slices.Contains)
            .Select(slice => topology.Map!.GetOwnerHistory(slice).ToList())
            .DistinctBy(chain => string.Join(' ', chain)).ToList();
        var clusters = chains.SelectMany(chain => chain).ToHashSet();
        List<int> finished = [];
        await using var merge = new IndexMerge(topology, start, AnswerAsync, default) { ReportsCatchingUp = true };
        var reports = 0;
        while (await merge.NextAsync() is { } page)
        {
            if (page.Count > 0) continue;
            finished.ShouldBe(clusters, ignoreOrder: true);
            reports++;
        }

        reports.ShouldBe(1);
        foreach (var cluster in clusters) merge.Position.GetOffset(cluster).ShouldBe(start.GetOffset(cluster) + 1);
        return merge.Position;

        async IAsyncEnumerable<IEnumerable<FoundEvent>> AnswerAsync(
            JournalClusterClient client, long offset, [EnumeratorCancellation] CancellationToken stop)
        {
            var cluster = topology.Clusters.IndexOf(client);
            if (mayWait) chains.SelectMany(chain => chain.SkipWhile(next => next != cluster).Skip(1)).ShouldBeSubsetOf(finished);
            else finished.ShouldBeEmpty();
            await PassAsync(random.Next(1, 20) / 1000.0, stop);
            yield return [new(offset + 1, "id", null!)];
            finished.Add(cluster);
            yield return [];
        }
    }
}
