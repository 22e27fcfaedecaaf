namespace ActorQuorum.Replicas;

/// <summary>
/// Reports the problem <see cref="ProblemKind.RemoteClientsRejected"/> while a node's server listens on the network, has no other
/// protection than authentication, and authentication is disabled. Like the server, this object outlives a restart of the node.
/// </summary>
internal sealed class RemoteAccessMonitor
{
    private volatile NodeProblem? _problem;

    /// <summary>Sets the problem to report while authentication is disabled, or null when the server has stopped.</summary>
    public void Set(NodeProblem? problem, ReplicaView view)
    {
        _problem = problem;
        if (problem is null) view.Problems.Clear(ProblemKind.RemoteClientsRejected);
        Update(view);
    }

    /// <summary>Called whenever the node publishes its state, so that a read that succeeds is never ahead of the problem.</summary>
    public void Update(ReplicaView view)
    {
        // A node that has not caught up cannot know whether the cluster has enabled authentication.
        if (_problem is not { } problem || !view.CatchUp.IsComplete) return;
        if (view.State.View.Auth.IsEnabled) view.Problems.Clear(problem.Kind);
        else view.Problems.Set(problem);
    }
}
