using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Scheduling;
using Google.Protobuf;

namespace ActorQuorum.Stores;

/// <summary>Selects the priority and the failure behavior of a watch.</summary>
internal enum WatchKind
{
    Ordinary,

    /// <summary>
    /// A lock's watch, which is never queued behind ordinary watches. It only looks for keys that leave the lock's queue, so the gateway
    /// may omit new keys and previous values.
    /// </summary>
    Lock,

    /// <summary>
    /// A watch that fails instead of resuming when its connection breaks or its node has no leader, so that a <c>LocalCopy</c> knows
    /// that it is stale.
    /// </summary>
    FailFast,
}

/// <summary>Asks for the changes to keys, starting at a revision. Revision 0 selects only changes made after the call.</summary>
internal readonly record struct StoreWatchRequest(KeyInterval Keys, long FromRevision)
{
    public WatchKind Kind { get; init; }

    /// <summary>
    /// For a watch on a lock's queue, the key prefix that the caller's waiters share. With this prefix, a node wakes only the next holder
    /// of the lock instead of every waiting process.
    /// </summary>
    public ByteString? WaiterPrefix { get; init; }
}

/// <summary>A node or a client that can watch keys.</summary>
internal interface IWatchSource
{
    IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken);
}

/// <summary>
/// A lease keep-alive, or a query for a lease's keys, that must be sent without the thread pool because the pool is starved.
/// </summary>
/// <param name="Query">The query.</param>
/// <param name="Timeout">How long to wait for the response.</param>
/// <param name="Done">Called with the result, or with null if there was no response.</param>
internal sealed record UrgentQuery(StoreRequest Query, TimeSpan Timeout, Action<CommandResult?> Done);

/// <summary>Implemented by an embedded node whose actors can serve lease queries while the thread pool is blocked.</summary>
internal interface IUrgentQueryHandler
{
    /// <inheritdoc cref="IStoreGateway.QueryWithoutPool"/>
    void QueryWithoutPool(UrgentQuery query);
}

/// <summary>
/// The transport behind <see cref="QuorumStore"/> and <see cref="QuorumLeases"/>. It sends their requests either to a node in this
/// process (<see cref="NodeGateway"/>) or over the network to a cluster.
/// </summary>
internal interface IStoreGateway : IWatchSource
{
    /// <summary>The most recently observed Raft term, or 0 if it is unknown.</summary>
    long Term => 0;

    /// <summary>The ID of the Raft cluster, for a gateway whose responses have no etcd header. Otherwise 0.</summary>
    ulong ClusterId => 0;

    /// <summary>The period with the current cluster, or null for a gateway that never switches to another cluster.</summary>
    ClusterEpoch? Epoch => null;

    /// <summary>Whether a watch ends when its user loses the permission. etcd checks the permission only when it creates a watch.</summary>
    bool ReauthorizesWatches => true;

    /// <summary>
    /// Why no node currently accepts requests, or null. A caller whose own timeout expires uses this to explain the failure.
    /// </summary>
    QuorumException? Outage => null;

    /// <summary>
    /// How long a process that is shutting down should wait for the removal of its keys. They expire with their lease anyway.
    /// </summary>
    TimeSpan LeaveTimeout => TimeSpan.FromSeconds(2);

    /// <summary>Sends a lease query without using the thread pool. It makes one attempt, and may block the calling thread.</summary>
    void QueryWithoutPool(UrgentQuery query) => query.Done(null);

    /// <summary>Sends a write, with the results and errors of <see cref="IQuorumNode.ProposeAsync"/>.</summary>
    Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken);

    /// <summary>Sends a read, with the results and errors of <see cref="IQuorumNode.QueryAsync"/>.</summary>
    Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken);
}

/// <summary>The <see cref="IStoreGateway"/> for a node that is embedded in this process.</summary>
internal sealed class NodeGateway(IQuorumNode node) : IStoreGateway
{
    private static readonly TimeSpan s_progressCheckPeriod = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxLag = TimeSpan.FromSeconds(4);

    public long Term => node.Status.Term;

    public ulong ClusterId => node.Status.ClusterId;

    private IWatchSource Source => node as IWatchSource ?? node.Status.Origin as IWatchSource
        ?? throw new NotSupportedException($"{node.GetType().Name} does not support watches: return the Status of a real node");

    public static IStoreGateway Create(IQuorumNode node) =>
        SchedulingContext.Ambient is IGatewayObserver observer ? observer.Decorate(new NodeGateway(node)) : new NodeGateway(node);

    /// <summary>
    /// Reports no response unless the node itself can serve the query without the pool. An application's wrapper around a node cannot, and
    /// is not bypassed, because it expects to see every request.
    /// </summary>
    public void QueryWithoutPool(UrgentQuery query)
    {
        if (node is IUrgentQueryHandler handler) handler.QueryWithoutPool(query);
        else query.Done(null);
    }

    public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
        node.ProposeAsync(command.ToCommand(), cancellationToken);

    public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
        node.QueryAsync(query.ToCommand(), consistency, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
        watch.Kind == WatchKind.FailFast ? WatchWhileCurrentAsync(watch, cancellationToken) : Source.WatchAsync(watch, cancellationToken);

    private async IAsyncEnumerable<StoreChanges> WatchWhileCurrentAsync(
        StoreWatchRequest watch, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var checking = EndWhenBehindAsync(ended);
        try
        {
            await foreach (var changes in Source.WatchAsync(watch, ended.Token).AnyContext()) yield return changes;
        }
        finally
        {
            await ended.SignalAsync().AnyContext();
            await checking.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task EndWhenBehindAsync(CancellationTokenSource ended)
    {
        do await Task.Delay(s_progressCheckPeriod, Scheduler.Time, ended.Token).AnyContext();
        while (await ReadProbe.IsUpToDateAsync(node, s_maxLag, Scheduler.Time, ended.Token).AnyContext());
        await ended.SignalAsync().AnyContext();
    }
}
