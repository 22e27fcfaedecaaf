using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Invariants.Clients;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// Sends several puts to one node at the same moment, so that they share an entry. Each must be applied at most once, and at the revision
/// that its answer names.
/// </summary>
internal sealed class BurstWriter(SimulatedCluster cluster, SplitMix64 random, CommittedChanges committed) : IWorkload
{
    private const string Guarantee = "BatchedPutsHappenOnce";

    /// <summary>No other client or watcher uses these keys.</summary>
    private const string Prefix = "puts/";
    private const int Keys = 3;
    private const int MaxPuts = 6;

    private static readonly TimeSpan s_maxPause = TimeSpan.FromMilliseconds(300);

    private readonly List<SimulatedRequest> _puts = [];
    private bool _isStopped;

    public void Start() => cluster.Simulation.After(random.Between(TimeSpan.Zero, s_maxPause), () =>
    {
        if (_isStopped) return;
        var node = cluster.Nodes[(int)random.Below(cluster.Nodes.Count)];

        // The value is the put's position in the list.
        for (var left = 2 + random.Below(MaxPuts - 1); left > 0 && node.IsRunning; left--)
            _puts.Add(cluster.Put(node, $"{Prefix}{random.Below(Keys)}", $"{_puts.Count}"));
        Start();
    });

    public void Finish(double withinSeconds)
    {
        _isStopped = true;
        cluster.RunUntil(() => _puts.TrueForAll(put => put.IsEnded), "every put of a burst has ended", withinSeconds);
        var revisions = committed.All.Where(change => change.Key.StartsWith(Prefix, StringComparison.Ordinal))
            .ToLookup(change => change.Value, change => change.Revision);
        foreach (var (number, put) in _puts.Index()) Check(number, put, [.. revisions[$"{number}"]]);
    }

    private static void Check(int number, SimulatedRequest put, long[] revisions)
    {
        var isRight = put.Result is { IsSuccess: true } result ? revisions is [var only] && only == result.Revision
            : put.Error == QuorumError.OutcomeUnknown ? revisions.Length <= 1
            : revisions.Length == 0;
        if (isRight) return;
        var answer = put.Result?.ToString() ?? put.Error.ToString();
        throw new GuaranteeViolationException(
            Guarantee, $"the put {number} has the revisions [{string.Join(", ", revisions)}], but its answer is {answer}");
    }
}
