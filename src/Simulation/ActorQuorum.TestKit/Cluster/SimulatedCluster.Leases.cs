using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Leases;

namespace ActorQuorum.TestKit.Cluster;

// Lease requests that a test sends directly to a simulated node. Each method returns at once, and the request completes as the simulation
// runs. Passing Consistency.Serializable only turns off the simulator's check that the response has a current revision.
public sealed partial class SimulatedCluster
{
    /// <summary>Sends a request to grant a lease.</summary>
    /// <param name="node">The node that receives the request.</param>
    /// <param name="id">The id of the lease; not zero.</param>
    /// <param name="ttlSeconds">The number of seconds that the lease lasts without a keep-alive; at least 2.</param>
    /// <param name="timeoutSeconds">The timeout in virtual seconds.</param>
    /// <returns>The request. Run the cluster until it completes.</returns>
    public SimulatedRequest GrantLease(SimulatedNode node, long id, long ttlSeconds, double timeoutSeconds = 5) =>
        Send(node, RequestKind.Command, Consistency.Linearizable, LeaseRequests.Grant(id, ttlSeconds), timeoutSeconds);

    /// <summary>Sends a request to revoke a lease, which deletes its keys.</summary>
    /// <param name="node">The node that receives the request.</param>
    /// <param name="id">The id of the lease.</param>
    /// <param name="timeoutSeconds">The timeout in virtual seconds.</param>
    /// <returns>The request. Run the cluster until it completes.</returns>
    public SimulatedRequest RevokeLease(SimulatedNode node, long id, double timeoutSeconds = 5) =>
        Send(node, RequestKind.Command, Consistency.Linearizable, LeaseRequests.Revoke(id), timeoutSeconds);

    /// <summary>
    /// Sends a request to renew a lease. The simulator does not check the revision of the response. It detects a stale response
    /// only if the lease then expires too early.
    /// </summary>
    /// <param name="node">The node that receives the request.</param>
    /// <param name="id">The id of the lease.</param>
    /// <param name="timeoutSeconds">The timeout in virtual seconds.</param>
    /// <returns>The request. Run the cluster until it completes.</returns>
    public SimulatedRequest KeepAlive(SimulatedNode node, long id, double timeoutSeconds = 5) =>
        Send(node, RequestKind.Lease, Consistency.Serializable, LeaseRequests.KeepAlive(id), timeoutSeconds);
}
