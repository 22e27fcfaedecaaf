using ActorQuorum.Client;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Watches;
using ActorQuorum.Commands;
using ActorQuorum.Copies;
using ActorQuorum.Locks;
using ActorQuorum.Node;
using ActorQuorum.Server.Tests.Auth;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class SharedWatchTests
{
    [Fact]
    public async Task More_watches_than_a_connection_has_streams_all_fire_beside_a_lock_and_cost_under_2_KB()
    {
        const int Watches = 5000;
        await using var served = await ServedNode.StartAsync();
        var store = served.Connect().Store;
        await using var locks = new QuorumLocks(store, new() { TimeToLive = TimeSpan.FromHours(1) });
        var held = await locks.AcquireAsync("lock").InTime();
        var next = await store.PutAsync("before", "").InTime() + 1;

        var before = GC.GetAllocatedBytesForCurrentThread();
        var arrivals = Enumerable.Range(0, Watches)
            .Select(_ => store.WatchAsync(StoreRange.Of("key"), next).FirstAsync().AsTask()).ToList();
        var bytesOfEach = (GC.GetAllocatedBytesForCurrentThread() - before) / Watches;
        await using var waiting = await locks.TryAcquireAsync("other").InTime();
        await store.PutAsync("key", "value").InTime();

        (await Task.WhenAll(arrivals).InTime()).ShouldAllBe(changes => changes.Changes[0].Entry!.Value == "value");
        (held.IsHeld, waiting?.IsHeld).ShouldBe((true, true));
        bytesOfEach.ShouldBeLessThan(2000);
    }

    [Fact]
    public async Task Watches_that_begin_now_get_the_clients_next_write_and_no_earlier_one()
    {
        await using var served = await ServedNode.StartAsync();
        var store = served.Connect().Store;
        await store.PutAsync("key", "earlier").InTime();

        var arrivals = Enumerable.Range(0, 100).Select(_ => store.WatchAsync(StoreRange.Of("key")).FirstAsync().AsTask()).ToList();
        var all = Task.WhenAll(arrivals);
        await Eventually.ShouldBeAsync(
            async () => await store.PutAsync("key", "later") > 0 && all.IsCompleted, "each watch has got a change");

        (await all).ShouldAllBe(changes => changes.Changes[0].Entry!.Value == "later");
    }

    [Theory]
    [InlineData("a", "", false)]
    [InlineData("c", "", true)]
    [InlineData("e", "", false)]
    [InlineData("a", "b", false)]
    [InlineData("a", "\0", true)]
    [InlineData("d", "e", true)]
    public void A_write_waits_only_for_the_new_watches_of_its_keys(string start, string end, bool waits)
    {
        var starts = new StartRevisions(_ => new TaskCompletionSource<long>().Task);
        var written = new WrittenKeys(CommandKind.Txn, new StoreTransaction().Put("b", "").Delete("d").Request.ToByteArray());

        _ = starts.ReadAsync(new(Bytes.FromString(start).Memory, Bytes.FromString(end).Memory));

        starts.WaitForAsync(written).IsCompleted.ShouldBe(!waits);
    }

    /// <summary>Readers stall for long enough to be paused, come and go, and lose their connection.</summary>
    [Theory]
    [Trait("Length", "medium")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Each_reader_gets_each_change_once_however_slow_the_others_are(int seed)
    {
        var random = new Random(seed);
        await using var served = await ServedNode.StartAsync();
        using var endpoints = new Session([new(served.Address)]);
        var store = new QuorumStore(new ClientGateway(endpoints, Eventually.Deadline, new() { MaxBytesPerWatch = 200_000 }));
        List<(string Key, long Revision)> written = [];
        var first = await served.Store.PutAsync("before", "").InTime() + 1;
        var readers = Enumerable.Range(0, 3 * WatchMultiplexer.OrdinaryStreams).Select(i => new Reader(store, $"k{i % 3}", first)).ToList();
        foreach (var reader in readers) reader.Begin();

        for (var step = 0; step < 120; step++)
        {
            var key = $"k{random.Next(3)}";
            written.Add((key, await served.Store.PutAsync(key, new byte[random.Next(3) == 0 ? random.Next(200_000) : 1]).InTime()));

            // The first readers never read before the end.
            await readers[random.Next(WatchMultiplexer.OrdinaryStreams, readers.Count)].CatchUpAsync(written);
            if (random.Next(10) == 0) (await store.WatchAsync(StoreRange.Of(key), first).FirstAsync().AsTask().InTime()).ShouldNotBeNull();
            if (random.Next(60) != 0) continue;
            await served.StopServingAsync();
            await served.ServeAsync();
        }

        foreach (var reader in readers) await reader.CatchUpAsync(written);
    }

    [Fact]
    public async Task A_reader_that_does_not_read_holds_little_and_learns_of_a_compaction()
    {
        await using var served = await ServedNode.StartAsync();
        using var endpoints = new Session([new(served.Address)]);
        var store = new QuorumStore(new ClientGateway(endpoints, Eventually.Deadline, new() { MaxBytesPerWatch = 1 << 20 }));
        var first = await served.Store.PutAsync("key", "").InTime();
        await using var slow = store.WatchAsync(StoreRange.Of("key"), first).GetAsyncEnumerator();
        await slow.MoveNextAsync().AsTask().InTime();
        var others = Enumerable.Range(0, WatchMultiplexer.OrdinaryStreams)
            .Select(_ => store.WatchAsync(StoreRange.Of("key"), first).Take(41).CountAsync().AsTask()).ToList();

        for (var i = 0; i < 40; i++) await served.Store.PutAsync("key", new byte[100_000]).InTime();
        await Task.WhenAll(others).InTime();
        await served.CompactAsync();

        var held = 0;
        await Should.ThrowAsync<CompactedException>(async () =>
        {
            while (await slow.MoveNextAsync().AsTask().InTime()) held++;
        });
        held.ShouldBeInRange(1, 11);
    }

    [Fact]
    public async Task A_watch_beyond_the_nodes_memory_names_the_limit_and_leaves_the_others()
    {
        await using var served = await ServedNode.StartAsync(new() { ClientMemoryBytes = 16 << 20 });
        var store = served.Connect().Store;
        var key = new string('k', 60_000);

        var arrivals = Enumerable.Range(0, 100).Select(_ => store.WatchAsync(StoreRange.Of(key), 2).FirstAsync().AsTask()).ToList();

        var error = await Should.ThrowAsync<QuorumException>(await Task.WhenAny(arrivals).InTime());
        error.Error.ShouldBe(QuorumError.Overloaded);
        error.Message.ShouldContain("limits.client-memory");
        await using var copy = new LocalCopy(store, StoreRange.Of(key));
        await Eventually.ShouldBeAsync(() => copy.Current.Problem?.Message == error.Message, "a copy reports the limit too");
        await store.PutAsync(key, "").InTime();
        await Eventually.ShouldBeAsync(() => arrivals.Count(arrival => arrival.IsCompletedSuccessfully) > 50, "the others fire");
        (await Should.ThrowAsync<QuorumException>(store.WatchAsync(StoreRange.Of(key + key)).FirstAsync().AsTask()))
            .Error.ShouldBe(QuorumError.TooLarge);
    }

    [Fact]
    public async Task A_new_watch_logs_in_again_without_breaking_the_stream_of_the_others()
    {
        await using var served = await ServedNode.StartAsync();
        await served.Node.EnableAuthAsync();
        var store = served.Connect($";User=root;Password={TestUsers.Root.Password}").Store;
        var first = await store.PutAsync("key", "").InTime();
        await using var quiet = store.WatchAsync(StoreRange.Of("key"), first).GetAsyncEnumerator();
        await quiet.MoveNextAsync().AsTask().InTime();
        await served.Store.PutAsync("other", "").InTime();

        // The quiet watch could not resume after the compaction, so it must keep its stream.
        await served.CompactAsync();
        var hash = PasswordHash.Change(TestUsers.Root.Password, IServedNode.Of(served.Node)!.Auth.Users["root"].PasswordHash.Span);
        await served.Node.ChangeAsync(
            new() { Kind = AuthChange.Types.Kind.SetPassword, User = "root", Secret = ByteString.CopyFrom(hash) });
        var next = await served.Store.PutAsync("new", "").InTime();
        var arrivals = Enumerable.Range(0, 2 * WatchMultiplexer.OrdinaryStreams)
            .Select(_ => store.WatchAsync(StoreRange.Of("new"), next).FirstAsync().AsTask());

        (await Task.WhenAll(arrivals).InTime()).ShouldAllBe(changes => changes.Revision == next);
        await served.Store.PutAsync("key", "").InTime();
        (await quiet.MoveNextAsync().AsTask().InTime()).ShouldBeTrue();
    }

    private sealed class Reader(QuorumStore store, string key, long first)
    {
        private readonly IAsyncEnumerator<StoreChanges> _changes = store.WatchAsync(StoreRange.Of(key), first).GetAsyncEnumerator();
        private Task<bool>? _next;
        private int _read;

        public void Begin() => _next = _changes.MoveNextAsync().AsTask();

        public async Task CatchUpAsync(List<(string Key, long Revision)> written)
        {
            foreach (var expected in written.Where(write => write.Key == key).Skip(_read).ToList())
            {
                (await (_next ?? _changes.MoveNextAsync().AsTask()).InTime()).ShouldBeTrue();
                _changes.Current.Revision.ShouldBe(expected.Revision);
                _next = null;
                _read++;
            }
        }
    }
}
