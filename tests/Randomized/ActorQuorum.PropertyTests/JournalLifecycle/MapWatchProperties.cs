using System.Runtime.CompilerServices;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.PropertyTests.JournalReaders;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalLifecycle;

/// <summary>
/// Live queries start and stop at random. They must share one watch for each cluster, learn each new cluster map, and leave no work behind.
/// </summary>
internal sealed class MapWatchProperties(Random random)
{
    private readonly FakeJournal _site = new(random);
    private int _watches;
    private int _requests;

    [PropertyTest("journal-map-watches", seeds: 1)]
    public static void Live_queries_share_one_watch_and_learn_each_map(ulong seed) =>
        FakeJournal.Run(seed, rounds: 3, random => new MapWatchProperties(random).RunAsync());

    private async Task RunAsync()
    {
        var map = PlantedMaps.Create(version: 1);
        foreach (var name in PlantedMaps.Names) _site[name].Plant(name, map);
        var stores = PlantedMaps.Names.ToDictionary(name => name, name => new QuorumStore(new Gateway(this, name)));
        var router = new JournalRouter(new(stores), PlantedMaps.Keys);
        await router.AdoptAsync(map);
        Stack<IAsyncDisposable> users = [];
        for (var step = 0; step < 12 || users.Count > 0; step++)
        {
            if (users.Count > 0 && (step >= 12 || !random.OneIn(3))) await users.Pop().DisposeAsync();
            else users.Push(router.MapMonitor.Subscribe());
            _site.Stopped.Clear();
            if (random.OneIn(4)) _site.Stopped.Add("c");
            var source = random.Pick("first", "b");
            map = map.SkipVersions(1);
            _site[source].Plant(source, map);
            await VirtualTime.PassAsync(3);

            _requests = 0;
            await VirtualTime.PassAsync(1);
            _requests.ShouldBeLessThanOrEqualTo(users.Count > 0 ? 12 * _site.Stopped.Count : 0);
            _watches.ShouldBe(users.Count > 0 ? stores.Count - _site.Stopped.Count : 0);
            if (users.Count > 0) router.Topology!.Version.ShouldBe(map.Version);
        }
    }

    private sealed class Gateway(MapWatchProperties test, string name) : IStoreGateway
    {
        public ulong ClusterId => test._site[name].ClusterId;

        public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
            throw new NotSupportedException("A watch changes nothing.");

        public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
        {
            test._requests++;
            return test._site.Open(name, () => VirtualTime.PassAsync(0.01)).Gateway.QueryAsync(query, consistency, cancellationToken);
        }

        public async IAsyncEnumerable<StoreChanges> WatchAsync(
            StoreWatchRequest watch, [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            test._watches++;
            try
            {
                while (test._site[name].Revision < watch.FromRevision) await VirtualTime.PassAsync(0.2, cancellationToken);
                yield return new(watch.FromRevision, []);
            }
            finally
            {
                test._watches--;
            }
        }
    }
}
