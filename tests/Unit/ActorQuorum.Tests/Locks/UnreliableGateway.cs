using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Locks;

/// <summary>A gateway to a node that lets a test drop or delay requests.</summary>
internal sealed class UnreliableGateway(IQuorumNode node) : IStoreGateway
{
    private readonly NodeGateway _gateway = new(node);
    private int _keepAlives;

    public int KeepAlives => Volatile.Read(ref _keepAlives);

    /// <summary>Intercepts the next transaction only. The argument is a function that sends it.</summary>
    public Func<Func<Task<CommandResult>>, Task<CommandResult>>? NextTransaction { get; set; }

    public bool AreWatchesSilent { get; init; }

    public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken)
    {
        if (NextTransaction is not { } send || command.Kind != CommandKind.Txn)
            return _gateway.ProposeAsync(command, cancellationToken);
        NextTransaction = null;
        return send(() => _gateway.ProposeAsync(command, default));
    }

    public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
    {
        if (query.Kind == CommandKind.LeaseKeepAlive) Interlocked.Increment(ref _keepAlives);
        return _gateway.QueryAsync(query, consistency, cancellationToken);
    }

    public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
        AreWatchesSilent ? SilentAsync(cancellationToken) : _gateway.WatchAsync(watch, cancellationToken);

    private static async IAsyncEnumerable<StoreChanges> SilentAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await Task.Delay(Timeout.Infinite, cancellationToken);
        yield break;
    }
}
