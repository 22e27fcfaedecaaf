using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Tests.Values;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.Node.Instances;

public sealed class ExpensiveRequestTests
{
    // 3,000 scans of all keys that start with "k".
    private static readonly RequestOp[] s_scans =
        [.. Enumerable.Repeat(Nested([.. Enumerable.Repeat(Version("k", Compare.Types.CompareResult.Equal, 1, "l"), 60)], []), 50)];

    // Puts 600 keys that start with "k".
    private static readonly RequestOp[] s_puts =
        [.. Enumerable.Range(0, 10).Select(i => Nested([.. Enumerable.Range(0, 60).Select(j => Put($"k{i}/{j}"))]))];

    [Fact]
    public async Task Expensive_writes_are_checked_and_proposed_one_at_a_time()
    {
        await using var cluster = await InMemoryCluster.StartAsync(1);
        var command = Encode([.. s_scans, .. s_puts]);

        var results = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => cluster["n1"].ProposeAsync(command))).InTime();

        results.Count(result => result == Rejection.TooMuchWork.At(2)).ShouldBe(4, "only the first transaction finds an empty store");
    }

    [Fact]
    public async Task A_read_that_would_visit_millions_of_keys_is_refused()
    {
        await using var cluster = await InMemoryCluster.StartAsync(1);
        var node = cluster["n1"];
        await node.ProposeAsync(Encode(s_puts));

        (await node.QueryAsync(Encode(s_scans), Consistency.Linearizable)).ShouldBe(Rejection.TooMuchWork.At(2));
        (await node.QueryAsync(Encode(s_scans[..20]), Consistency.Linearizable)).Error.ShouldBeNull();
    }

    [Fact]
    public async Task A_slow_hash_holds_back_other_hashes_but_no_other_read_and_ends_with_its_caller()
    {
        await using var cluster = new UncachedCluster(1);
        var node = await cluster.StartAsync("n1", options => options with { Snapshot = new() { RateBytes = 1 } });
        await cluster.PutAsync("k", 300 << 10);
        using var callers = new CancellationTokenSource();
        var hash = Command.Encode(CommandKind.HashKV, new HashKVRequest());
        List<Task> hashes = [.. Enumerable.Range(0, 100).Select(_ => node.QueryAsync(hash, Consistency.Serializable, callers.Token))];

        (await node.QueryAsync(Encode(s_scans[..20]), Consistency.Linearizable).InTime()).Error.ShouldBeNull();

        hashes.ShouldAllBe(call => !call.IsCompletedSuccessfully);
        await callers.CancelAsync();
        await Eventually.ShouldBeAsync(() => hashes.TrueForAll(call => call.IsCanceled), "all hashes have ended");
    }

    private static ReadOnlyMemory<byte> Encode(params RequestOp[] operations) => Command.Encode(CommandKind.Txn, Do(operations));
}
