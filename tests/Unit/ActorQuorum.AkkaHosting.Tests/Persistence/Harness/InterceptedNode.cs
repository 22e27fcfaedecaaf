using System.Runtime.CompilerServices;
using ActorQuorum.Stores;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>A node whose requests a test can delay, fail or count.</summary>
internal sealed class InterceptedNode(QuorumNode node) : IQuorumNode, IWatchSource
{
    private int _openWatches;

    /// <summary>Receives a function that sends the command.</summary>
    public Func<Func<Task<CommandResult>>, Task<CommandResult>> OnWrite { get; set; } = send => send();

    public Action OnRead { get; set; } = () => { };

    /// <summary>Runs before a watch is opened.</summary>
    public Func<Task> OnWatch { get; set; } = () => Task.CompletedTask;

    public int OpenWatches => Volatile.Read(ref _openWatches);

    public QuorumStore Store => new(this);

    public NodeStatus Status => node.Status;

    public Task Completion => node.Completion;

    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        OnWrite(() => node.ProposeAsync(command, cancellationToken));

    public Task<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default)
    {
        OnRead();
        return node.QueryAsync(query, consistency, cancellationToken);
    }

    public async IAsyncEnumerable<StoreChanges> WatchAsync(
        StoreWatchRequest watch, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _openWatches);
        try
        {
            await OnWatch();
            await foreach (var changes in node.Store.WatchAsync(watch, cancellationToken)) yield return changes;
        }
        finally
        {
            Interlocked.Decrement(ref _openWatches);
        }
    }
}
