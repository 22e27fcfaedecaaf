using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.TestKit.Clients;

/// <summary>
/// The base class of the simulated clients that test leases. It sends one request at a time to a random running node, and reports a failed
/// expectation as a guarantee violation.
/// </summary>
internal abstract class SimulatedLeaseClient(SimulatedCluster cluster, SplitMix64 random)
{
    protected const double TimeoutSeconds = 1.5;

    protected static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);

    public bool IsStopped { get; set; }

    public bool IsBusy { get; private set; }

    protected SimulatedCluster Cluster => cluster;

    protected SplitMix64 Random => random;

    /// <summary>Grants a new lease after a pause.</summary>
    public abstract void Start();

    protected void Require(bool condition, FormattableString failureMessage)
    {
        if (!condition)
            throw new GuaranteeViolationException(GetType().Name, $"{FormattableString.Invariant(failureMessage)} (it is {cluster.Now})");
    }

    protected void Send(Func<SimulatedNode, SimulatedRequest> send, Action<SimulatedRequest> onCompleted)
    {
        var node = cluster.Nodes[(int)random.Below(cluster.Nodes.Count)];
        if (!node.IsRunning)
        {
            After(Pause, () => Send(send, onCompleted));
            return;
        }

        IsBusy = true;
        var request = send(node);
        request.Completed = End;
        if (request.IsEnded) End();

        void End()
        {
            IsBusy = false;
            onCompleted(request);
        }
    }

    /// <summary>Schedules an action, which is skipped if the client has been stopped by then.</summary>
    protected void After(TimeSpan delay, Action action) => cluster.Simulation.After(delay, () =>
    {
        if (!IsStopped) action();
    });
}
