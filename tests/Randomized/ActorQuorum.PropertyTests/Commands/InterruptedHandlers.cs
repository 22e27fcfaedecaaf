using ActorQuorum.Etcd;
using ActorQuorum.Processors;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>
/// While a processor's handler runs on the leader, the lease of the key that it has read expires or is revoked, the key is overwritten,
/// or the history is compacted. The handler's writes must still be atomic: they directly follow the state that the handler has read.
/// </summary>
internal sealed class InterruptedHandlers
{
    private const int TtlSeconds = 2;

    private readonly SimulatedCluster _cluster;
    private readonly List<string> _events = [];
    private Action? _duringHandler;

    private InterruptedHandlers(ulong seed)
    {
        _cluster = new(seed % 2 == 0 ? 1 : 3, seed, build: builder => builder.AddProcessor("copy", Copy));
        _cluster.RunUntilLeader();
        _cluster.RunFor(TimeSpan.FromSeconds(2));
    }

    private Random Random => _cluster.Random;

    private SimulatedNode AnyNode => Random.Pick(_cluster.Nodes);

    [PropertyTest("interrupted-handlers", seeds: 4)]
    public static void A_handler_is_atomic_although_a_lease_expires_while_it_runs(ulong seed)
    {
        var test = new InterruptedHandlers(seed);
        for (var lease = 1; lease <= 6; lease++) test.RunRound(lease);
    }

    private Bytes Copy(ProcessorTransaction store, Bytes key)
    {
        var value = store.Get(key)?.ToString() ?? "missing";
        store.Put("copy", value);
        if (_cluster.Leader?.Process != SimulatedProcess.Running || Interlocked.Exchange(ref _duringHandler, null) is not { } action)
            return value;

        // The thread of a simulated process cannot advance the time, so another one runs the cluster meanwhile.
        var thread = new Thread(() => _events.Add(Record.Exception(action)?.ToString() ?? "the handler returns"));
        thread.Start();
        thread.Join();
        return value;
    }

    private void RunRound(long lease)
    {
        var key = $"leased/{lease}";
        _events.Clear();
        Await(_cluster.GrantLease(AnyNode, lease, TtlSeconds));
        var written = Await(_cluster.Put(AnyNode, key, "first", lease: lease));
        _cluster.RunFor(TimeSpan.FromSeconds(Random.NextDouble()));
        _duringHandler = () =>
        {
            var (what, send) = Random.Pick<(string, Func<SimulatedRequest?>)>(
                ("nothing", () => null), ("nothing", () => null), ("a revoke", () => _cluster.RevokeLease(AnyNode, lease)),
                ("a put", () => _cluster.Put(AnyNode, key, "second", lease: lease)),
                ("a compaction", () => _cluster.Compact(AnyNode, written)));
            var seconds = Random.Pick(0.2, TtlSeconds + 0.5, TtlSeconds + 0.5);
            _events.Add($"{what} arrives while the handler runs for {seconds} s");
            send();
            _cluster.RunFor(TimeSpan.FromSeconds(seconds));
        };

        var revision = Await(_cluster.Enqueue(AnyNode, "copy", key));

        var before = _cluster.Leader!.View.Query(Drive.Encode(Txns.Get(key, "", revision - 1)));
        Check.Equal("the handler returns", _events[^1]);
        Check.Equal(ReadValue(before), _cluster.Leader.Content["copy"], (revision, _events));
        _cluster.RunUntil(() => !_cluster.Leader.Content.ContainsKey(key), "the lease expires after all", TtlSeconds + 1);
    }

    private static string ReadValue(CommandResult range) =>
        RangeResponse.Parser.ParseFrom(range.Payload.Span).Kvs is [var found] ? found.Value.ToStringUtf8() : "missing";

    private long Await(SimulatedRequest request)
    {
        _cluster.RunUntil(() => request.IsEnded, "the request ends");
        Check.That(request.Result is { IsSuccess: true }, (request.Message, request.Result?.Error, _events));
        return request.Result!.Revision;
    }
}
