using ActorQuorum.Replicas;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Proofs.SickMinorities;

/// <summary>
/// Checks in a <see cref="DegradedMinorityRun"/> that a drained member (one that stopped serving clients because it was unhealthy) catches
/// up before it serves again. It must have applied every entry that any member had applied four seconds earlier.
/// </summary>
internal sealed class ReturnMonitor(SimulatedCluster cluster)
{
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan s_maxLag = TimeSpan.FromSeconds(4);

    private readonly Queue<(TimeSpan Time, long AppliedIndex)> _samples = [];
    private List<ReplicaView> _drained = [];
    private long _requiredIndex;

    /// <summary>
    /// Call this once per <see cref="Period"/>. Returns a description if a member has resumed serving too early, or else null.
    /// </summary>
    public string? Sample()
    {
        var views = cluster.RunningNodes.Select(node => node.Actors!.View).ToList();
        _samples.Enqueue((cluster.Now, views.Max(view => view.State.AppliedIndex)));
        while (cluster.Now - _samples.Peek().Time > s_maxLag) _requiredIndex = _samples.Dequeue().AppliedIndex;

        // A view is a running node's published status. Look for a node that was drained at the last sample (it reported the problem
        // Withdrawn), is serving now, and is still behind.
        var early = views.Find(view => _drained.Contains(view) && view.DrainReason is null && view.State.AppliedIndex < _requiredIndex);
        _drained = views.FindAll(view => view.DrainReason?.Kind == ProblemKind.Withdrawn);
        return early is null
            ? null
            : $"{early.NameOf(early.Self)} serves again at index {early.State.AppliedIndex}, but should have reached {_requiredIndex}";
    }
}
