using ActorQuorum.Journals.Slicing;
using ActorQuorum.PropertyTests.JournalReaders;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalLifecycle;

/// <summary>
/// An application starts with clusters in any state. It must adopt the newest cluster map without waiting long for a silent cluster, and
/// must fail if the clusters contradict each other or one of them could hide a map.
/// </summary>
internal sealed class MapDiscoveryProperties(Random random)
{
    private readonly FakeJournal _site = new(random);
    private readonly bool _takesAnyMap = random.OneIn(3);

    private enum State
    {
        Member,
        Empty,
        HasData,
        Down,
        Restored,
        Foreign,
    }

    [PropertyTest("journal-map-discovery", seeds: 1)]
    public static void A_starting_application_adopts_the_newest_map_or_fails(ulong seed) =>
        FakeJournal.Run(seed, rounds: 100, random => new MapDiscoveryProperties(random).RunAsync());

    private async Task RunAsync()
    {
        var late = random.Pick([null, null, .. PlantedMaps.Names]);
        var named = PlantedMaps.Names.Where(name => name == "b" || !random.OneIn(3)).Select(CreateCluster).ToList();
        var stores = named.ToDictionary(next => next.Name, next => Open(next.Name, next.Name == late ? 2 : random.Pick(0.001, 0.1)));
        var start = Scheduler.Time.GetTimestamp();
        var finding = new JournalRouter(new(stores), PlantedMaps.Keys) { AcceptsAnyMap = _takesAnyMap }.GetTopologyAsync(default).AsTask();
        long? version = await FakeJournal.SucceedsAsync(finding) ? (await finding).Version : null;
        if (named.Exists(next => next.Name != late && HasMap(next)))
        {
            Scheduler.Time.GetElapsedTime(start).TotalSeconds.ShouldBeLessThan(2);
            named.RemoveAll(next => next.Name == late);
        }

        version.ShouldBe(Predict(named), $"{string.Join(", ", named)}, takes any map: {_takesAnyMap}");
    }

    private QuorumStore Open(string name, double seconds) => _site.Open(name, () => VirtualTime.PassAsync(seconds));

    private Named CreateCluster(string name)
    {
        var state = random.Pick([State.Member, State.Empty, .. Enum.GetValues<State>()]);
        var version = random.Next(1, 4);
        if (state == State.Down) _site.Stopped.Add(name);
        if (state == State.HasData) _site[name].Put(PlantedMaps.Keys.LastWrite, []);
        if (state is State.Member or State.Restored or State.Foreign)
            _site[name].Plant(name, PlantedMaps.Create(version, state == State.Foreign), state == State.Restored);
        return new(name, state, version);
    }

    private bool HasMap(Named cluster) =>
        cluster.State is State.Member or State.Foreign || (cluster.State == State.Restored && _takesAnyMap);

    /// <summary>Returns zero for a journal on one cluster, and null for an error.</summary>
    private long? Predict(List<Named> heard)
    {
        if (heard.TrueForAll(next => next is { State: State.Empty } or { Name: "first", State: State.HasData })) return 0;
        var mapped = heard.FindAll(HasMap);
        var isOneJournal = mapped.DistinctBy(next => next.State == State.Foreign).Count() == 1;
        var isFirstEmptied = heard[0] is { Name: "first", State: State.Empty or State.HasData };
        return isOneJournal && (_takesAnyMap || !isFirstEmptied) ? mapped.Max(next => next.Version) : null;
    }

    private sealed record Named(string Name, State State, long Version);
}
