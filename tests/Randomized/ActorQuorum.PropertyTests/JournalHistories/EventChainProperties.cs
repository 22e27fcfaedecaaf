using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalHistories;

/// <summary>
/// A persistence ID has three events in each cluster that has owned it. One former cluster may have lost some of them, or may have a delete
/// that the later clusters do not know. A reader must fail exactly when it needs a lost event.
/// </summary>
internal sealed class EventChainProperties(Random random, FakeJournal site, JournalRouter router)
{
    private const int EventsPerCluster = 3;

    private readonly PlantedId _id = new(site, random);
    private readonly string[] _clusters = random.OneIn(3) ? ["first", "c2"] : PlantedId.Chain;

    /// <summary>Whether the record of each former cluster has arrived in the next one.</summary>
    private readonly bool[] _hasMoved = [!random.OneIn(3), !random.OneIn(3)];
    private readonly bool _hasMarks = !random.OneIn(4);
    private readonly bool _isDeleteKnown = random.OneIn(3);
    private readonly bool _needsSnapshot = !random.OneIn(3);
    private int _deletedTo;
    private int _lostTo;
    private int _keptTo;

    private int Last => EventsPerCluster * _clusters.Length;

    private int EarlierHead => Last - EventsPerCluster;

    private bool HasReachedOwner => _hasMoved[_clusters.Length - 2];

    private string Description =>
        $"head {Last}, moved {string.Join(' ', _hasMoved)}, deleted {(_deletedTo, _isDeleteKnown, _needsSnapshot)}, lost to {_lostTo}";

    [PropertyTest("journal-lost-events", seeds: 2)]
    public static void A_reader_fails_exactly_when_it_needs_a_lost_event(ulong seed) => FakeJournal.Run(seed, rounds: 1, async random =>
    {
        var site = await PlantedId.CreateChainAsync(random, new PersistenceKeys("j"));
        var router = site.Connect().Journal;
        for (var round = 0; round < 80; round++) await new EventChainProperties(random, site, router).RunAsync();
    });

    private static int GetPosition(int number) => (number - 1) / EventsPerCluster;

    private string GetWriter(int number) => _clusters[GetPosition(number)];

    private async Task RunAsync()
    {
        Write();
        if (!random.OneIn(3)) Delete(random.Next(1, EarlierHead + 1));
        if (random.OneIn(2)) Lose(random.Next(_clusters.Length - 1));
        await QueryAsync(random.Next(1, Last + 1));
        await QueryAsync(from: 1);
        foreach (var saved in new[] { _deletedTo, EarlierHead, random.Next(Last + 1) }) await RecoverAsync(saved);
        if (_deletedTo > 0) return;
        var left = await new MultiClusterEventReader(router, isUrgent: false) { ToleratesHoles = true }.ReadAsync(
            _id.Name, 1, Last, default)
            .ListAsync();
        left.Select(ListActor.GetSerial).ShouldBe([.. PlantedId.Between(1, _keptTo), .. PlantedId.Between(_lostTo + 1, Last)], Description);
    }

    private void Write()
    {
        foreach (var (position, cluster) in _clusters.Index())
        {
            var before = EventsPerCluster * position;
            _id.Append(cluster, writer: cluster, PlantedId.Between(before + 1, before + EventsPerCluster), before);
            if (position == 0 || !_hasMoved[position - 1]) continue;
            var former = _id.Read(_clusters[position - 1]);
            var number = Array.IndexOf(PlantedId.Chain, _clusters[position - 1]);
            _id.Change(cluster, record => record with { Earlier = new(number, before, _hasMarks ? former.Writer : 0, former.CreatedAt) });
        }
    }

    private void Delete(int to)
    {
        _deletedTo = to;
        foreach (var (position, cluster) in _clusters.Take(_isDeleteKnown ? _clusters.Length : GetPosition(to) + 1).Index())
        {
            var last = Math.Min(to, EventsPerCluster * (position + 1));
            _id.Delete(cluster, last, PlantedId.GetMark(GetWriter(last)), _needsSnapshot);
        }
    }

    private void Lose(int position)
    {
        var cluster = _clusters[position];
        var before = EventsPerCluster * position;
        _lostTo = before + EventsPerCluster;
        if (random.OneIn(3))
        {
            _id.LoseLastEvent(cluster);
            _keptTo = _lostTo - 1;
            return;
        }

        var isFinished = !random.OneIn(3);
        _id.Erase(cluster, isFinished);
        if (!isFinished) return;

        // Without a moved record, only a higher head shows another incarnation.
        var otherHead = _lostTo + (_hasMoved[position] ? random.Next(-1, 2) : 1);
        if (random.OneIn(2)) _id.Append(cluster, "other", PlantedId.Between(1, otherHead));
        else if (!_hasMoved[position]) _keptTo = before;
    }

    /// <summary>A record that has arrived without a delete shows that a restore has lost that delete's snapshot.</summary>
    private bool IsLostFrom(int from) => _isDeleteKnown
        ? Math.Max(from, _deletedTo + 1) <= _lostTo
        : from <= _lostTo || (_needsSnapshot && from <= _deletedTo && _hasMoved[GetPosition(_deletedTo)]);

    private async Task QueryAsync(int from)
    {
        var reading = new MultiClusterEventReader(router, isUrgent: false).ReadAsync(_id.Name, from, Last, default).ListAsync();
        await RequireAsync(reading, from, works: !IsLostFrom(from), "query");

        // The other errors advise to try again, which would never help.
        if (IsLostFrom(from)) reading.Exception!.Message.ShouldContain("Erase the ID");
    }

    private async Task RecoverAsync(int saved)
    {
        var isDeletedMarkRead = _isDeleteKnown || (_needsSnapshot && HasReachedOwner);
        var isForeign = saved > 0 && _hasMarks && (saved > _deletedTo || (saved == _deletedTo && isDeletedMarkRead)) && random.OneIn(3);
        var isInRecord = saved == 0 || (saved == EarlierHead && HasReachedOwner);
        var lacksSnapshot = _needsSnapshot && saved < _deletedTo;
        var works = !isForeign && !lacksSnapshot && !IsLostFrom(isInRecord ? saved + 1 : saved);
        await RequireAsync(ReplayAsync(), saved + 1, works, isForeign ? "foreign snapshot" : "recovery");

        async Task<List<StoredEvent>> ReplayAsync()
        {
            var recovery = await IdRecovery.BeginAsync(router, _id.Load(router, saved, isForeign ? "foreign" : GetWriter(saved)), default);
            return await recovery.ReplayAsync(saved + 1, recovery.HighestSequenceNr, default).ListAsync();
        }
    }

    private async Task RequireAsync(Task<List<StoredEvent>> reading, int from, bool works, string reader)
    {
        await reading.ShouldSucceedIfAsync(works, $"{reader} from {from}: {Description}");
        if (works) (await reading).Select(ListActor.GetSerial).ShouldBe(PlantedId.Between(Math.Max(from, _deletedTo + 1), Last));
    }
}
