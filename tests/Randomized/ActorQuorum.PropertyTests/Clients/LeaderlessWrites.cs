using ActorQuorum.Client;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// A client sends writes of several kinds while no node has a leader. The writes time out, are cancelled, or their process crashes, and the
/// cluster then elects a leader at once. A timeout must be reported as <c>NoLeader</c>, and none of the writes may be applied.
/// </summary>
internal sealed class LeaderlessWrites
{
    private readonly SimulatedCluster _cluster;
    private readonly ClientRouterKind _routerKind;
    private readonly SimulatedProgram _program;
    private readonly TimeSpan _timeout;
    private readonly QuorumClient _client;

    private LeaderlessWrites(ulong seed)
    {
        _cluster = new(3, seed);
        _cluster.RunUntilLeader();

        // A proxy is left out, because its own error can leave the outcome of a write unknown (docs/reference/client-failover.md).
        _routerKind = Random.Pick(ClientRouterKind.Direct, ClientRouterKind.Direct, ClientRouterKind.Balancer, ClientRouterKind.Name);
        _timeout = TimeSpan.FromSeconds(Random.Pick(2, 5, 10));
        _program = _cluster.StartProgram("client");
        var router = new ClientRouter(_cluster, _routerKind);
        var options = router.Options with { RequestTimeout = _timeout };
        _client = _program.Run(async _ => router.Connect(_program.Link, () => _program.Process, options));
    }

    private Random Random => _cluster.Random;

    private QuorumStore Store => _client.Store;

    [PropertyTest("leaderless-writes", seeds: 24)]
    public static void A_write_that_reached_no_leader_says_so_and_is_never_applied(ulong seed) => new LeaderlessWrites(seed).Run(seed % 3);

    private void Wait(double seconds) => _cluster.RunFor(TimeSpan.FromSeconds(seconds));

    private void Run(ulong ending)
    {
        var revision = _program.Run(_ => Store.PutAsync("before", ""));
        _cluster.RunUntilConverged();
        _cluster.Partition(["n1"], ["n2"], ["n3"]);
        Wait(3);

        // Overlapping reads open the stream that carries later small calls, whose puts the node then combines.
        var usesStream = Random.OneIn(2);
        if (usesStream) _program.Run(_ => Task.WhenAll(Enumerable.Range(0, 3).Select(_ => ReadLocallyAsync())));
        Wait(0.1);

        using var patience = new CancellationTokenSource();
        var writes = _program.Run(async _ => StartWrites(patience.Token));
        var state = (_routerKind, _timeout, usesStream, ending);
        if (ending == 0)
        {
            _cluster.RunUntil(() => writes.All(write => write.IsCompleted), "the writes have failed", _timeout.TotalSeconds + 0.1);
            var errors = writes.Select(write => (write.Exception?.InnerException as QuorumException)?.Error);
            var firstError = writes[0].Exception?.InnerException?.Message;
            Check.SameItems(writes.Select(_ => (QuorumError?)QuorumError.NoLeader), errors, (state, firstError));
        }
        else
        {
            Wait(0.1 + Random.NextDouble());
            if (ending == 1) _program.Run(async _ => patience.Cancel());
            else _cluster.Crash(_program);
            Wait(0.2);
        }

        _cluster.Heal();
        Wait(10);
        Check.Equal(revision, _cluster.RunUntilLeader().Revision, state);
    }

    private Task<StoreEntry?> ReadLocallyAsync() => Store.GetAsync("before", Consistency.Serializable);

    private Task[] StartWrites(CancellationToken token) =>
    [
        Store.PutAsync("a", "", token), Store.PutAsync("b", "", token), Store.DeleteAsync("before", token),
        Store.CompareAndSetAsync("c", 0, "", token), Store.Leases.GrantAsync(TimeSpan.FromMinutes(1), cancellationToken: token),
    ];
}
