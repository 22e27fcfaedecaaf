using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Searches.Readers;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Lives;

/// <summary>Live queries come and go. They share one watch of each cluster, learn each map, and leave no work behind.</summary>
internal sealed class MapWatchSearch(Random random)
{
    private readonly JournalSite _site = new(random);
    private int _watches;
    private int _requests;

    [SearchKind("mapwatches", seeds: 1)]
    public static void Run(ulong seed) => JournalSite.Run(seed, rounds: 3, random => new MapWatchSearch(random).RunAsync());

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
            else users.Push(router.Watch.Use());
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
            if (users.Count > 0) router.Current!.Version.ShouldBe(map.Version);
        }
    }

    private sealed class Gateway(MapWatchSearch search, string name) : IStoreGateway
    {
        public ulong ClusterId => search._site[name].RaftId;

        public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
            throw new NotSupportedException("A watch changes nothing.");

        public Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken)
        {
            search._requests++;
            return search._site.Open(name, () => VirtualTime.PassAsync(0.01)).Gateway.QueryAsync(query, consistency, cancellationToken);
        }

        public async IAsyncEnumerable<StoreChanges> WatchAsync(
            KeyInterval keys, long fromRevision, [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            search._watches++;
            try
            {
                while (search._site[name].Revision < fromRevision) await VirtualTime.PassAsync(0.2, cancellationToken);
                yield return new(fromRevision, []);
            }
            finally
            {
                search._watches--;
            }
        }
    }
}
