using ActorQuorum.KeyValues;
using ActorQuorum.KeyValues.Etcd;
using ActorQuorum.KeyValues.Leases;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.TestKit.Cluster;

public sealed partial class SimulatedCluster
{
    /// <summary>Sends a request to grant a lease.</summary>
    /// <param name="node">The node that receives the request.</param>
    /// <param name="id">The id of the lease; not zero.</param>
    /// <param name="ttlSeconds">The number of seconds that the lease lasts without a keep-alive; at least 2.</param>
    /// <param name="timeoutSeconds">The timeout in virtual seconds.</param>
    /// <returns>The request. Run the cluster until it is answered.</returns>
    public SimulatedRequest GrantLease(SimulatedNode node, long id, long ttlSeconds, double timeoutSeconds = 5) =>
        Ask(node, RequestKind.Command, Consistency.Linearizable, LeaseRequests.Grant(id, ttlSeconds), timeoutSeconds);

    /// <summary>Sends a request to revoke a lease, which deletes its keys.</summary>
    /// <param name="node">The node that receives the request.</param>
    /// <param name="id">The id of the lease.</param>
    /// <param name="timeoutSeconds">The timeout in virtual seconds.</param>
    /// <returns>The request. Run the cluster until it is answered.</returns>
    public SimulatedRequest RevokeLease(SimulatedNode node, long id, double timeoutSeconds = 5) =>
        Ask(node, RequestKind.Command, Consistency.Linearizable, LeaseRequests.Revoke(id), timeoutSeconds);

    /// <summary>
    /// Sends a request to renew a lease. The simulator does not check the revision of the response. It detects a stale response
    /// only if the lease then expires too early.
    /// </summary>
    /// <param name="node">The node that receives the request.</param>
    /// <param name="id">The id of the lease.</param>
    /// <param name="timeoutSeconds">The timeout in virtual seconds.</param>
    /// <returns>The request. Run the cluster until it is answered.</returns>
    public SimulatedRequest KeepAlive(SimulatedNode node, long id, double timeoutSeconds = 5) =>
        Ask(node, RequestKind.Lease, Consistency.Serializable, LeaseRequests.KeepAlive(id), timeoutSeconds);

    internal SimulatedRequest Commit(SimulatedNode node, TxnRequest request, double timeoutSeconds = 5) =>
        Ask(node, RequestKind.Command, Consistency.Linearizable, Command.Encode(CommandKind.Txn, request), timeoutSeconds);

    internal SimulatedRequest Range(SimulatedNode node, RangeRequest request, double timeoutSeconds = 5) =>
        Ask(node, RequestKind.Query, Consistency.Linearizable, Command.Encode(CommandKind.Range, request), timeoutSeconds);
}
