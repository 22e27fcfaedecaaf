using ActorQuorum.BackgroundTasks.Members;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Node.Checks;
using ActorQuorum.Platform;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.Stores;

namespace ActorQuorum.Node;

/// <summary>
/// The internal features of a node that the etcd-compatible server (gRPC and HTTP) needs beyond the public <see cref="IQuorumNode"/> API.
/// <see cref="QuorumNode"/> implements it.
/// </summary>
internal interface IServedNode : IWatchSource
{
    /// <summary>
    /// The status and state that the node's actors publish, or null if the node has no actors. It is cheaper to read than
    /// <see cref="IQuorumNode.Status"/>.
    /// </summary>
    ReplicaView? View => null;

    CertificateMonitor? Certificates => null;

    /// <summary>
    /// The users and roles as of the node's last applied entry, or <see cref="AuthState.Locked"/> while a restarted node knows that they
    /// are outdated.
    /// </summary>
    AuthState Auth { get; }

    /// <summary>Whether the node has restarted, and has not yet reapplied all changes to users and roles in its log.</summary>
    bool IsReplayingAuth { get; }

    /// <summary>Whether the node has caught up with a leader since its start (<see cref="FirstCatchUp"/>).</summary>
    bool HasCaughtUp => true;

    /// <inheritdoc cref="ReplicaView.Starting"/>
    string? Starting { get; }

    /// <summary>The watches on the node's store. They end when the node stops or restarts with different data.</summary>
    WatchHub Watches { get; }

    /// <summary>The budget that the node's clients share, if it has one. Charge a large response to it before sending it.</summary>
    MemoryBudget? Memory { get; }

    /// <summary>The full path of the data directory. Empty if the data is only in memory.</summary>
    string DataDirectory { get; }

    bool UsesPeerTls { get; }

    string ClusterName { get; }

    /// <summary>The number of keys as of the node's last applied entry.</summary>
    int KeyCount { get; }

    /// <summary>
    /// Returns the node itself or, for an application's wrapper, the node whose status the wrapper returns. Null for any other kind of
    /// node.
    /// </summary>
    static IServedNode? Of(IQuorumNode node) => node as IServedNode ?? node.Status?.Origin as IServedNode;

    /// <summary>
    /// Submits a request whose completion is batched with that of other requests, for higher throughput. The caller's continuation must not
    /// block.
    /// </summary>
    /// <remarks>
    /// Await the result exactly once. A request that is not admitted throws synchronously. The node takes ownership of a command's array
    /// and may write to the bytes before the command, so pass each command only once. A command that has waited for a leader or for
    /// admission fails without effect after <c>maxWait</c>, if that is shorter than <c>limits.request-timeout</c>.
    /// </remarks>
    ValueTask<CommandResult> ProposeInBatchAsync(ReadOnlyMemory<byte> command, TimeSpan? maxWait, CancellationToken cancellationToken);

    /// <inheritdoc cref="ProposeInBatchAsync"/>
    ValueTask<CommandResult> QueryInBatchAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, Requester? requester, CancellationToken cancellationToken);

    /// <summary>Collects the internal state of the node's actors, one after another, and therefore at slightly different times.</summary>
    /// <exception cref="QuorumException">The node has stopped, or its actors did not respond in time.</exception>
    Task<DebugReport> InspectAsync(CancellationToken cancellationToken = default);

    /// <summary>Asks all reachable members for their status, even without a leader, and waits briefly for their replies.</summary>
    /// <exception cref="QuorumException">The node has stopped, or its actors did not respond in time.</exception>
    Task<ClusterStatusPoll> PollMembersAsync(CancellationToken cancellationToken);

    /// <summary>Measures the node's clock, disk, descriptors, memory and certificates. It reads files, so it is slow.</summary>
    Examination Examine();

    /// <summary>Returns the store size at which puts are rejected.</summary>
    long GetCapacityBytes();

    /// <summary>Takes a snapshot of this node's applied state. The caller must dispose it.</summary>
    /// <exception cref="QuorumException">
    /// Too many exports are in progress, the disk is full, no entry has been applied yet, or the node has stopped.
    /// </exception>
    Task<SnapshotExport> ExportAsync(CancellationToken cancellationToken);

    /// <summary>Transfers leadership to a voter once it has caught up. Returns true if this node is no longer the leader.</summary>
    Task<bool> HandOverAsync(MemberId successor, TimeSpan timeout);

    IAsyncEnumerable<StoreChanges> IWatchSource.WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken)
    {
        var hub = Watches;
        return StoreWatch.ReadAsync(hub, keys, fromRevision, hub.Source.History.Revision, cancellationToken);
    }

    /// <inheritdoc cref="RemoteAccessMonitor.Set"/>
    void ReportRemoteAccess(NodeProblem? problem)
    {
    }
}
