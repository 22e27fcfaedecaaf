namespace ActorQuorum.Replicas;

/// <summary>
/// Reports the problem <see cref="ProblemKind.RemoteClientsRejected"/> while a node's server listens on the network, has no other
/// protection than authentication, and authentication is disabled. Like the server, this object outlives a restart of the node.
/// </summary>
internal sealed class RemoteAccessMonitor
{
    private volatile NodeProblem? _problem;

    /// <summary>Sets the problem to report while authentication is disabled, or null when the server has stopped.</summary>
    public void Set(NodeProblem? problem, ReplicaView replica, ProblemRegistry problems)
    {
        _problem = problem;
        if (problem is null) problems.Clear(ProblemKind.RemoteClientsRejected);
        Update(replica, problems);
    }

    /// <summary>Called whenever the node publishes its state, so that a read that succeeds is never ahead of the problem.</summary>
    public void Update(ReplicaView replica, ProblemRegistry problems)
    {
        // A node that has not caught up cannot know whether the cluster has enabled authentication.
        if (_problem is not { } problem || !replica.HasCaughtUp) return;
        if (replica.State.View.Auth.IsEnabled) problems.Clear(problem.Kind);
        else problems.Set(problem);
    }
}
