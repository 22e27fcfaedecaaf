using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalHistories;

/// <summary>
/// Changes a persistence ID between the read of its record and the replay of its events. The recovery must work exactly when the snapshot
/// and the remaining events still give the record's state.
/// </summary>
internal sealed class ReplayProperties(Random random, FakeJournal site, JournalRouter router)
{
    private const string Cluster = "first";
    private const string Writer = "writer";
    private const int Last = 5;

    private readonly PlantedId _id = new(site, random);
    private readonly int[] _numbers = [.. PlantedId.Between(1, Last - 1).Where(_ => !random.OneIn(6)), Last];
    private readonly bool _hasMark = !random.OneIn(3);
    private int _deletedTo;

    private static int Mark => PlantedId.GetMark(Writer);

    [PropertyTest("journal-replay-races", seeds: 1)]
    public static void A_replay_succeeds_exactly_when_it_gives_the_recorded_state(ulong seed) => FakeJournal.Run(
        seed, rounds: 1, async random =>
    {
        var site = new FakeJournal(random) { Keys = [new("j")] };
        var router = site.Connect().Journal;
        for (var round = 0; round < 500; round++) await new ReplayProperties(random, site, router).RunAsync();
    });

    private async Task RunAsync()
    {
        Append(_numbers);
        var saved = random.Pick([0, 0, Last + 1, .. _numbers]);
        var isSought = !random.OneIn(4);
        var needsSnapshot = random.OneIn(2) && Delete();
        var importedTo = random.OneIn(8) ? Last + random.Next(2) : 0;
        _id.Change(Cluster, record => record with { ImportedTo = importedTo });
        var isForeign = saved > 0 && saved >= _deletedTo && random.OneIn(3);
        var actor = _id.Load(router, saved, isForeign ? "foreign" : Writer);
        actor.HasRequestedSnapshot = isSought;

        var first = Math.Max(saved, _deletedTo) + 1;
        var to = first > Last || !random.OneIn(3) ? Last : random.Pick(Array.FindAll(_numbers, number => number >= first));
        var wanted = _numbers.Intersect(PlantedId.Between(first, to)).ToArray();
        var change = PickChange(first, to, hasGap: wanted.Length <= to - first);
        if (isForeign && saved <= Last && random.OneIn(2))
            change = ("a delete of the snapshot's events", true, () => _id.Delete(Cluster, saved, Mark));
        var lacksSnapshot = needsSnapshot && isSought && saved < _deletedTo;
        var works = change.IsHarmless && !isForeign && !lacksSnapshot && saved <= Last && importedTo <= Last;
        var description = $"{_id.Read(Cluster)}, snapshot {saved}, foreign: {isForeign}, to {to}, {change.Name}";
        await RecoverAsync().ShouldSucceedIfAsync(works, description);

        async Task RecoverAsync()
        {
            var recovery = await IdRecovery.BeginAsync(router, actor, default);
            change.Apply();
            (await recovery.ReplayAsync(saved + 1, to, default).ListAsync()).Select(ListActor.GetSerial).ShouldBe(wanted, description);

            // The next snapshot gets this mark. A wrong one makes it useless, and without one it fits any incarnation.
            actor.FindLastEventUpTo(Last + random.Next(2)).ShouldBe(new(Last, to == Last ? Mark : 0));
            actor.FindLastEventUpTo(Last - 1).SequenceNr.ShouldBe(Last - 1);
        }
    }

    private void Append(int[] numbers)
    {
        _id.Append(Cluster, Writer, numbers);
        if (!_hasMark) _id.Change(Cluster, record => record with { Writer = 0 });
    }

    /// <summary>Returns whether a snapshot is needed. A snapshot that is missing beside its record was deleted on purpose.</summary>
    private bool Delete()
    {
        _deletedTo = random.Pick(_numbers);
        var isReplaced = !random.OneIn(3);
        var isBeside = random.OneIn(2);
        var stored = _deletedTo - random.Next(2);
        _id.Delete(Cluster, _deletedTo, Mark, isReplaced, isBeside);
        _id.Save(Cluster, stored);
        return isReplaced && (!isBeside || stored == _deletedTo);
    }

    private (string Name, bool IsHarmless, Action Apply) PickChange(int first, int to, bool hasGap)
    {
        var deleted = random.Pick(first - 1, random.Pick(_numbers));
        var hasNoReplay = first > to;
        List<(string, bool, Action)> changes =
        [
            ("the same writer continues", true, () => Append([Last + 1])),
            ($"a delete to {deleted}", deleted < first, () => _id.Delete(Cluster, deleted, Mark)),
            ("an erasure", hasNoReplay, () => _id.Erase(Cluster, isFinished: random.OneIn(2))),
            ("a restore", hasNoReplay || (to < Last && !hasGap), () => _id.LoseLastEvent(Cluster)),
        ];
        if (to == Last) changes.Add(("another incarnation", hasNoReplay, () => _id.Append(Cluster, "other", _numbers)));
        if (!hasGap && (_hasMark || to < Last)) changes.Add(("another writer", true, () => _id.Append(Cluster, "other", [Last + 1])));
        return random.Pick(changes);
    }
}
