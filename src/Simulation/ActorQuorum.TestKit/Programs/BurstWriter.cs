using ActorQuorum.Commands;
using ActorQuorum.Core;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Invariants.Clients;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// A simulator workload that tests write batching. It sends several puts to one node at the same instant, so that they share a log entry.
/// Each put must be applied at most once, at the revision that its response reports, and a put that failed with a definite error must never
/// be applied. With <paramref name="isHarsh"/>, puts are also retried, cancelled, and mixed with reads.
/// </summary>
internal sealed class BurstWriter(SimulatedCluster cluster, SplitMix64 random, CommittedChanges committed, bool isHarsh)
    : SimulatedAgent(cluster.Simulation), IWorkload
{
    private const string Guarantee = "BatchedPutsHappenOnce";

    /// <summary>No other client or watcher uses these keys.</summary>
    private const string Prefix = "puts/";
    private const int Keys = 3;
    private const int MaxPuts = 6;
    private const int MaxOutstandingPuts = 50;
    private const int DelayDoublings = 12;

    private static readonly TimeSpan s_maxPause = TimeSpan.FromMilliseconds(300);

    /// <summary>The attempts of each put.</summary>
    private readonly List<List<SimulatedRequest>> _puts = [];

    public void Start() => After(random.Below(s_maxPause), () =>
    {
        var node = random.Pick(cluster.Nodes);

        for (var remaining = 2 + random.Below(MaxPuts - 1); remaining > 0 && node.IsRunning; remaining--) Put(node);
        if (isHarsh) Read(node);
        Start();
    });

    public void Finish(double withinSeconds)
    {
        IsStopped = true;
        cluster.RunUntil(() => _puts.SelectMany(put => put).All(call => call.IsEnded), "every put of a burst has ended", withinSeconds);
        var revisions = committed.All.Where(change => change.Key.StartsWith(Prefix, StringComparison.Ordinal))
            .ToLookup(change => change.Value, change => change.Revision);
        foreach (var (number, put) in _puts.Index()) Check(number, put, [.. revisions[$"{number}"]]);
    }

    private void Put(SimulatedNode node)
    {
        var key = $"{Prefix}{random.Below(Keys)}";

        // The value is the put's position in the list.
        var value = $"{_puts.Count}";
        List<SimulatedRequest> attempts = [];
        _puts.Add(attempts);

        // Send a plain put, which is never retried. Retries are used only in harsh runs, on a node that has begun to serve. Harsh runs
        // also give some plain puts a short timeout, or cancel them.
        if (!isHarsh || node.Level < node.Release.PreviousLevel || random.OneIn(2))
        {
            attempts.Add(cluster.Put(node, key, value, isHarsh && random.OneIn(4) ? RandomDelay().TotalSeconds : 5));
            if (isHarsh && random.OneIn(4)) cluster.Simulation.After(RandomDelay(), attempts[0].Cancel);
            return;
        }

        // Give the put a sequence number in this workload's write session, so that the cluster recognizes the retry and applies it once.
        // The cluster may forget the results of puts that are numbered below Floor.
        var number = new WriteNumber(
            Session: long.MaxValue, _puts.Count, Floor: Math.Max(0, _puts.Count - MaxOutstandingPuts), node.AppliedIndex);
        var command = WriteEnvelope.AddNumber(StringCommands.Put(key, value).Span, number);
        Send(node);
        if (random.OneIn(2)) Send(node);
        else cluster.Simulation.After(RandomDelay(), () => Send(random.Pick(cluster.Nodes)));

        // For a write, Serializable only turns off the simulator's check that the response has a current revision. A retry would fail that
        // check, because it receives the response of the first attempt.
        void Send(SimulatedNode to)
        {
            if (!IsStopped && to.IsRunning) attempts.Add(cluster.Send(to, RequestKind.Command, Consistency.Serializable, command));
        }
    }

    /// <summary>
    /// Sends several reads at the same instant, so that the node batches them. Each request checks for itself that its response is not
    /// stale.
    /// </summary>
    private void Read(SimulatedNode node)
    {
        for (var remaining = random.Below(Keys); remaining > 0; remaining--) cluster.Get(node, $"{Prefix}{remaining}");
    }

    private TimeSpan RandomDelay() => random.PickDelay(DelayDoublings);

    private static void Check(int number, List<SimulatedRequest> attempts, long[] revisions)
    {
        var acknowledgedRevisions = attempts.Where(put => put.Result is { IsSuccess: true }).Select(put => put.Result!.Revision).Distinct()
            .ToList();
        var isInDoubt = acknowledgedRevisions.Count == 0 && attempts.Exists(put => put.Error == QuorumError.OutcomeUnknown);

        // The put must be committed at most once, and at exactly the acknowledged revision, unless its outcome is unknown.
        if (revisions.Length <= 1 && (isInDoubt || acknowledgedRevisions.SequenceEqual(revisions))) return;
        var responses = string.Join(" and ", attempts.Select(put => put.Result?.ToString() ?? $"{put.Error}: {put.Message}"));
        throw new GuaranteeViolationException(
            Guarantee, $"the put {number} has the revisions [{string.Join(", ", revisions)}], but its answer is {responses}");
    }
}
