using ActorQuorum.Commands;
using ActorQuorum.Duties.Members;
using ActorQuorum.Etcd;
using ActorQuorum.Node.Checks;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Turns;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.Stores;

namespace ActorQuorum.Node;

/// <summary>The features of a node that the server needs beyond the public API.</summary>
internal interface IServedNode : IWatchSource
{
    /// <summary>The view that the node's actors publish, or null without actors. It is cheaper to read than the whole status.</summary>
    ReplicaView? View => null;

    NodeCertificates? Certificates => null;

    /// <summary>The users and roles as of the node's last applied entry, without what a restarted node's log revokes.</summary>
    AuthState Auth { get; }

    /// <summary>Whether the node has restarted, and has not yet reapplied all changes to users and roles in its log.</summary>
    bool IsReplayingAuth { get; }

    /// <summary>Whether the cluster may have enabled authentication, although it is disabled in <see cref="Auth"/>.</summary>
    bool MayHaveMissedAuth => false;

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

    /// <summary>Returns the node itself, or the node that a program's wrapper reports on. Null for any other kind of node.</summary>
    static IServedNode? Of(IQuorumNode node) => node as IServedNode ?? node.Status?.Origin as IServedNode;

    /// <summary>Completes in a batch with other requests, for higher throughput. The caller's continuation must not block.</summary>
    /// <remarks>
    /// Await the result exactly once. A request that is not admitted throws at once. The node takes over the array of a command, and can
    /// write to the bytes before it. So pass each command only once.
    /// </remarks>
    ValueTask<CommandResult> ProposeInBatchAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken);

    /// <inheritdoc cref="ProposeInBatchAsync"/>
    ValueTask<CommandResult> QueryInBatchAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, Requester? requester, CancellationToken cancellationToken);

    /// <summary>Collects the internal state of the node's actors, one after another, so at slightly different times.</summary>
    /// <exception cref="QuorumException">The node has stopped, or its actors did not answer in time.</exception>
    Task<DebugReport> InspectAsync(CancellationToken cancellationToken = default);

    /// <summary>Asks all reachable members for their status, even without a leader, and waits briefly for their replies.</summary>
    /// <exception cref="QuorumException">The node has stopped, or its actors did not answer in time.</exception>
    Task<ClusterSurvey> SurveyAsync(CancellationToken cancellationToken);

    /// <summary>Measures the node's clock, disk, descriptors, memory and certificates. It reads files, so it is slow.</summary>
    Examination Examine();

    /// <summary>Returns the size of the store at which puts are refused.</summary>
    long GetCapacityBytes();

    /// <summary>Takes a snapshot of this node's applied state. The caller must dispose it.</summary>
    /// <exception cref="QuorumException">
    /// Too many exports are in progress, the disk is full, no entry has been applied yet, or the node has stopped.
    /// </exception>
    Task<SnapshotExport> ExportAsync(CancellationToken cancellationToken);

    /// <summary>Hands over leadership to a voter once it has caught up. Returns true if this node is no longer the leader.</summary>
    Task<bool> HandOverAsync(MemberId successor, TimeSpan timeout);

    IAsyncEnumerable<StoreChanges> IWatchSource.WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken)
    {
        var hub = Watches;
        return StoreWatch.ReadAsync(hub, keys, fromRevision, hub.Source.History.Revision, cancellationToken);
    }
}
