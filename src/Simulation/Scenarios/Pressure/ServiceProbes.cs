using ActorQuorum.Etcd;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Proofs.Pressure;

/// <summary>
/// Checks during a <see cref="PressureRun"/> that the cluster keeps serving lease keep-alives, linearizable reads and deletes while a
/// majority is available. Each kind of probe is sent twice a second, round-robin to the members, and at least one sent in the last five
/// seconds must have succeeded. After a crash, the limit is extended by the time for an election.
/// </summary>
internal sealed class ServiceProbes(PressureContext context, PressureFaults faults)
{
    public const long LeaseId = 1;

    private const string MissingKey = "probe";
    private const int TtlSeconds = 5;

    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan s_maxWait = TimeSpan.FromSeconds(TtlSeconds);
    private static readonly TimeSpan s_electionTime = TimeSpan.FromSeconds(5);

    private readonly SimulatedCluster _cluster = context.Cluster;

    public void Start()
    {
        var grant = _cluster.GrantLease(_cluster.RunUntilLeader(), LeaseId, TtlSeconds);
        _cluster.RunUntil(() => grant.Result is { IsSuccess: true }, "the empty store grants a lease");
        Start(new("HoldersKeepTheirLeases", "keep-alive", node => _cluster.KeepAlive(node, LeaseId), () => faults.LackedMajorityAt)
        {
            Check = CheckLease,
        });
        Start(new("ReadsAreServed", "read", node => _cluster.Get(node, MissingKey), () => faults.LackedMajorityAt));

        // Delete a key that does not exist, so that the probe creates no revision. The run later compacts at the latest revision, and the
        // probe must not move that.
        Start(new(
            "DeletesAreServed", "delete", node => _cluster.Delete(node, MissingKey),
            () => new[] { faults.LowSpaceAt, faults.LackedMajorityAt }.Max()));
    }

    private void Start(Probe probe)
    {
        probe.ServedAt = context.Now;
        Send(probe, iteration: 0);
    }

    private void Send(Probe probe, int iteration)
    {
        var now = context.Now;

        // A crash shortly before or since the last success adds the time of an election. A recent fault that excuses this kind of request
        // suspends the check.
        var maxWait = faults.CrashedAt > probe.ServedAt - s_electionTime ? s_maxWait + s_electionTime : s_maxWait;
        var isExcused = probe.GetExcusedAt() > now - s_maxWait - s_electionTime;
        if (now - probe.ServedAt > maxWait && !isExcused)
            context.Report(probe.Guarantee, $"no {probe.Name} of the last {maxWait.TotalSeconds} s has succeeded: {probe.LastFailure}");
        var request = probe.Send(_cluster.Nodes[iteration % _cluster.Nodes.Count]);
        request.Completed = () =>
        {
            probe.LastFailure = request.Message ?? request.Result!.Error ?? "no answer";
            if (request.Result is not { IsSuccess: true } result) return;
            if (now > probe.ServedAt) probe.ServedAt = now;
            probe.Check?.Invoke(result);
        };
        context.After(s_period, () => Send(probe, iteration + 1));
    }

    private void CheckLease(CommandResult result)
    {
        if (LeaseKeepAliveResponse.Parser.ParseFrom(result.Payload.Span).TTL <= 0 && faults.LackedMajorityAt is null)
            context.Report("HoldersKeepTheirLeases", $"a lease of {TtlSeconds} s has expired although it was renewed");
    }

    /// <summary>
    /// One kind of request. <c>GetExcusedAt</c> returns the last time at which a fault made its failure acceptable, or null.
    /// </summary>
    private sealed record Probe(string Guarantee, string Name, Func<SimulatedNode, SimulatedRequest> Send, Func<TimeSpan?> GetExcusedAt)
    {
        public Action<CommandResult>? Check { get; init; }

        /// <summary>When the newest successful request was sent.</summary>
        public TimeSpan ServedAt { get; set; }

        public string LastFailure { get; set; } = "no answer";
    }
}
