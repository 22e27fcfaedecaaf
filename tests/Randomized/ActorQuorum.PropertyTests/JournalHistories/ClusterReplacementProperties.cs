using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.PropertyTests.JournalReaders;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalHistories;

/// <summary>
/// An operator accepts a restored cluster, which must work exactly when the original cannot be serving too. Applications must then find the
/// replacement, and the original must never serve again.
/// </summary>
internal sealed class ClusterReplacementProperties(Random random)
{
    private readonly FakeJournal _site = new(random, random.Pick(FeatureLevel.JournalClusters, FeatureLevel.Current)) { Keys = [new("j")] };
    private readonly string _name = random.Pick("first", "second");
    private readonly Original _original = random.Pick(Enum.GetValues<Original>());

    private enum Original
    {
        Serves,
        IsDown,
        IsEmptied,
        IsAnotherCopy,
        IsOverwritten,
        IsSwapped,
    }

    private string Other => _name == "first" ? "second" : "first";

    private string Address => _original == Original.IsOverwritten ? _name : "new";

    [PropertyTest("journal-cluster-replacement", seeds: 2)]
    public static void A_cluster_and_its_restored_copy_never_both_serve(ulong seed) =>
        FakeJournal.Run(seed, rounds: 40, random => new ClusterReplacementProperties(random).RunAsync());

    private static Task<JournalMap> AddAsync(PluginProcess tool, string name) =>
        new JournalGrowth(tool.Journal) { FirstEndpoints = "first" }.AddAsync(name, name, clusterToDrain: null, default);

    private async Task RunAsync()
    {
        // A third cluster takes only the last of these IDs.
        string[] ids = [PickId(_name == "first" ? 0 : 512), PickId(random.Pick(400, 900))];
        await new ListActor(_site.Connect(), ids[1]).PersistAsync(1);
        await AddAsync(_site.Connect(), "second");
        var running = Connect([(Other, Other)]);
        await (await running.StartAsync(ids[0])).PersistAsync(1);
        var sleeping = Connect([(_name, _name)]);
        var sleeper = await sleeping.StartAsync(ids[0]);
        var saver = Connect([(_name, _name)]);
        await saver.StartAsync(ids[0]);
        var backup = _site[_name].SaveBackup();
        if (random.OneIn(2)) await FakeJournal.SucceedsAsync(AddAsync(_site.Connect(_site.Interrupt(96)), "third"));
        var former = _site[_name];
        _site.Restore(Address, random.Pick(backup, former.SaveBackup()));
        if (_original == Original.IsDown) _site.Stopped.Add(_name);
        if (_original == Original.IsEmptied) _site.Clusters.Remove(_name);
        if (_original == Original.IsSwapped) _site.Clusters[_name] = _site[Other];
        if (_original == Original.IsAnotherCopy) _site.Restore(_name, backup);
        await Connect([(_name, Address), (Other, Other)]).StartAsync(ids[0]).ShouldFailAsync();
        if (_original != Original.Serves) await RequireNoSaveAsync(saver, ids[0]);

        var endpoints = random.Pick(Address, null);
        if (!await TryAcceptAsync(endpoints)) return;
        if (endpoints is not null) await RequireFoundAsync(running, ids[0]);
        if (Address != _name) await RequireRetiredAsync(former, sleeping, sleeper);
        var program = Connect([(_name, Address)]);
        await AddAsync(program, "third");
        foreach (var id in ids) await (await program.StartAsync(id)).PersistAsync(2);
        foreach (var id in ids) (await Connect([(_name, Address)]).StartAsync(id)).State.ShouldBe([1, 2]);
    }

    private string PickId(int firstSlice) => Enumerable.Range(random.Next(1 << 20), 1 << 20).Select(number => $"{number}")
        .First(id => SliceRange.GetSlice(id) - firstSlice is >= 0 and < 100);

    private ClusterConnections Link((string Name, string Address)[] named, Func<Task>? hook = null) =>
        new(named.ToDictionary(next => next.Name, next => _site.Open(next.Address, hook)), next => _site.Open(next.Endpoints, hook));

    private PluginProcess Connect((string Name, string Address)[] named) => new(_site.Keys, keys => new(Link(named), keys));

    /// <summary>A tool saves without reading the ID's record. It must still write nothing into the wrong cluster.</summary>
    private async Task RequireNoSaveAsync(PluginProcess tool, string id)
    {
        var before = _site.Revisions;
        var saving = new SnapshotSaver(tool.Snapshots).SaveAsync(id, sequenceNr: 1, ListActor.ToSnapshot([-1]), actor: null, default);
        await saving.ShouldFailAsync();
        _site.Revisions.ShouldBe(before);
    }

    private async Task<bool> TryAcceptAsync(string? endpoints)
    {
        (string, string)[] named = random.OneIn(3) ? [(_name, Address), (Other, Other)] : [(_name, Address)];
        var knowsOriginal = random.OneIn(3);
        if (random.OneIn(8)) _site.Stopped.Add(Other);
        var isNoCopy = Address == _name || endpoints is not null || knowsOriginal || named.Length > 1;
        if (!isNoCopy || _original == Original.Serves || _site.Stopped.Contains(Other))
        {
            var before = _site.Revisions;
            await AcceptAsync().ShouldFailAsync();
            _site.Revisions.ShouldBe(before);
            return false;
        }

        if (random.OneIn(3)) await _site.InterruptRepeatedlyAsync(within: 64, AcceptAsync);
        var map = await AcceptAsync();
        map.NextMove.ShouldBeNull();
        map.Clusters[map.Find(_name)].Endpoints.ShouldBe(endpoints ?? _name);
        if (random.OneIn(3)) (await AcceptAsync()).Version.ShouldBe(map.Version);
        return true;

        Task<JournalMap> AcceptAsync(Func<Task>? hook = null) =>
            new JournalGrowth(new(Link(named, hook), _site.Keys[0]) { AcceptsAnyMap = true }) { KnowsOriginal = knowsOriginal }
                .AcceptAsync(_name, endpoints, default);
    }

    /// <summary>A program that has only the former endpoints learns the new ones after its first error.</summary>
    private static async Task RequireFoundAsync(PluginProcess running, string id)
    {
        await FakeJournal.SucceedsAsync(running.StartAsync(id));
        await VirtualTime.PassAsync(2);
        (await running.StartAsync(id)).State.ShouldBe([1]);
    }

    private async Task RequireRetiredAsync(FakeJournalCluster former, PluginProcess sleeping, ListActor sleeper)
    {
        await VirtualTime.PassAsync(6);
        _site.Stopped.Clear();
        _site.Clusters[_name] = former;
        var before = former.Revision;
        var error = await VirtualTime.WaitForErrorAsync(
            random.OneIn(2) ? sleeper.PersistAsync(-1) : sleeping.StartAsync(sleeper.Incarnation.PersistenceId));
        error.ShouldBe(former.Revision > before ? QuorumError.OutcomeUnknown : QuorumError.Refused);

        before = _site.Revisions;
        var tool = new JournalRouter(Link([(_name, _name), (Other, Other)]), _site.Keys[0]) { AcceptsAnyMap = true };
        await new JournalGrowth(tool).AcceptAsync(Other, null, default).ShouldFailAsync();
        _site.Revisions.ShouldBe(before);
    }
}
