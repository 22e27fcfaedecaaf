using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>Each array is overwritten as soon as the method that took it has returned.</summary>
public sealed class ReusedArrayTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Calls_and_transactions_use_the_bytes_that_they_were_given(bool isClient)
    {
        await using var served = await ServedNode.StartAsync();
        var store = isClient ? served.Connect().Store : served.Store;
        await Lend("a", bytes => store.PutAsync(bytes, bytes));
        await Lend("b", bytes => store.WithIdempotencyKey("once").CompareAndSetAsync(bytes, 0, bytes));
        await Lend("c", bytes => store.PutAsync(bytes, bytes));
        (await Lend("c", bytes => store.DeleteAsync(bytes))).ShouldBeTrue();
        (await Lend("b", bytes => store.GetAsync(bytes))).ShouldNotBeNull();
        var transaction = Lend("a", bytes => new StoreTransaction().WhenValue(bytes, bytes).Delete(bytes));

        await store.CommitAsync(Lend("d", bytes => transaction.Put(bytes, bytes)));

        (await store.RangeAsync(StoreRange.All)).Entries.Select(entry => $"{entry.Key}={entry.Value}").ShouldBe(["b=b", "d=d"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_range_keeps_its_bounds(bool isClient)
    {
        await using var served = await ServedNode.StartAsync();
        var store = isClient ? served.Connect().Store : served.Store;
        foreach (var key in new[] { "a", "b", "c" }) await store.PutAsync(key, "");

        var reading = Lend("c", bytes => store.ReadAllAsync(StoreRange.From(bytes)));
        var watch = Lend("b", bytes => store.WatchAsync(StoreRange.StartingWith(bytes), fromRevision: 1));

        (await reading.SingleAsync()).Key.ToString().ShouldBe("c");
        (await watch.FirstAsync()).Changes[0].Key.ToString().ShouldBe("b");
        (await store.DeleteAsync(Lend("b", bytes => StoreRange.Between("a", bytes)))).ShouldBe(1);
        Lend("b", StoreRange.Of).ShouldBe(StoreRange.Of("b"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_copies_encoded_requests(bool cancels)
    {
        await using var served = await ServedNode.StartAsync();
        List<Task> puts = [];
        for (var i = 0; i < 200; i++)
        {
            using var cancellation = new CancellationTokenSource();
            var put = new PutRequest { Key = ByteString.CopyFromUtf8($"{i}"), Value = ByteString.CopyFromUtf8("v") };
            var command = Command.Encode(CommandKind.Put, put).ToArray();
            puts.Add(served.Node.ProposeAsync(command, cancellation.Token));
            if (cancels && i > 0) await cancellation.CancelAsync();
            command[^1] = (byte)'!';
        }

        await Task.WhenAll(puts).ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        var query = Command.Encode(CommandKind.Range, new RangeRequest { Key = ByteString.CopyFromUtf8("0") }).ToArray();
        var reading = served.Node.QueryAsync(query, Consistency.Linearizable);
        query[^1] = (byte)'!';

        (await served.Store.RangeAsync(StoreRange.All)).Entries.Select(entry => entry.Value.ToString()).Distinct().ShouldBe(["v"]);
        RangeResponse.Parser.ParseFrom((await reading).Payload.Span).Count.ShouldBe(1);
    }

    private static T Lend<T>(Bytes content, Func<Bytes, T> use)
    {
        var array = content.ToArray();
        var result = use(array);
        Array.Fill(array, (byte)'!');
        return result;
    }
}
