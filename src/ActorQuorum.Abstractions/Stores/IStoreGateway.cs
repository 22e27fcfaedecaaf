using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Stores;

internal enum WatchKind
{
    Ordinary,

    /// <summary>Never waits behind ordinary watches.</summary>
    OfLock,

    /// <summary>Ends with an exception when its connection breaks, or its node has no leader.</summary>
    Unbroken,
}

internal interface IWatchSource
{
    /// <summary>Watches keys starting at a revision. Revision 0 selects only changes made after this call.</summary>
    IAsyncEnumerable<StoreChanges> WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken);
}

/// <summary>A keep-alive, or a query for the keys of a lease, from a process whose thread pool is blocked.</summary>
/// <param name="Query">The encoded query.</param>
/// <param name="Timeout">The time for the answer.</param>
/// <param name="Done">Gets the result, or null if there is none.</param>
internal sealed record UrgentQuery(ReadOnlyMemory<byte> Query, TimeSpan Timeout, Action<CommandResult?> Done);

/// <summary>A node whose actors can renew a lease while the thread pool is blocked.</summary>
internal interface ILeaseKeeper
{
    /// <inheritdoc cref="IStoreGateway.AskWithoutPool"/>
    void AskWithoutPool(UrgentQuery query);
}

/// <summary>Sends key-value and lease requests, either to a node in this process or over the network to a cluster.</summary>
internal interface IStoreGateway : IWatchSource
{
    /// <summary>The most recently observed Raft term, or 0 if it is unknown.</summary>
    long Term => 0;

    /// <summary>The id of the Raft cluster, for a gateway whose answers have no header.</summary>
    ulong ClusterId => 0;

    /// <summary>Null for a gateway that never moves to another cluster.</summary>
    ClusterStay? Stay => null;

    /// <summary>Why no node accepts requests at the moment, or null. It explains a request that its caller has given up.</summary>
    QuorumException? Outage => null;

    /// <summary>How long a process that stops should wait for the removal of its keys. They expire with their lease anyway.</summary>
    TimeSpan LeaveTimeout => TimeSpan.FromSeconds(2);

    /// <summary>Makes one attempt, and may block the calling thread.</summary>
    void AskWithoutPool(UrgentQuery query) => query.Done(null);

    /// <inheritdoc cref="IQuorumNode.ProposeAsync"/>
    Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken);

    /// <inheritdoc cref="IQuorumNode.QueryAsync"/>
    Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken);

    /// <inheritdoc cref="IWatchSource.WatchAsync"/>
    IAsyncEnumerable<StoreChanges> WatchAsync(KeyInterval keys, long fromRevision, WatchKind kind, CancellationToken cancellationToken) =>
        WatchAsync(keys, fromRevision, cancellationToken);
}

internal sealed class NodeGateway(IQuorumNode node) : IStoreGateway
{
    private static readonly TimeSpan s_progressCheckPeriod = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxLag = TimeSpan.FromSeconds(4);

    public long Term => node.Status.Term;

    public ulong ClusterId => node.Status.ClusterId;

    /// <summary>A program's wrapper of a node must see all requests, so it gets no such help.</summary>
    public void AskWithoutPool(UrgentQuery query)
    {
        if (node is ILeaseKeeper keeper) keeper.AskWithoutPool(query);
        else query.Done(null);
    }

    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        node.ProposeAsync(command, cancellationToken);

    public Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken) =>
        node.QueryAsync(query, consistency, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken) =>
        (node as IWatchSource ?? node.Status.Origin as IWatchSource
            ?? throw new NotSupportedException($"{node.GetType().Name} does not support watches: return the Status of a real node"))
            .WatchAsync(keys, fromRevision, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(
        KeyInterval keys, long fromRevision, WatchKind kind, CancellationToken cancellationToken) => kind == WatchKind.Unbroken
        ? WatchWhileCurrentAsync(keys, fromRevision, cancellationToken)
        : WatchAsync(keys, fromRevision, cancellationToken);

    private async IAsyncEnumerable<StoreChanges> WatchWhileCurrentAsync(
        KeyInterval keys, long fromRevision, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var checking = EndWhenBehindAsync(ended);
        try
        {
            await foreach (var changes in WatchAsync(keys, fromRevision, ended.Token).AnyContext()) yield return changes;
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
