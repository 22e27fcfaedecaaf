using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Locks;

/// <summary>Lets a test act before and after each request of a client, and counts the client's watches.</summary>
internal sealed class HookedGateway(IStoreGateway inner) : IStoreGateway
{
    public bool ReauthorizesWatches { get; set; } = true;

    public Func<CommandKind, CancellationToken, Task>? BeforeAsync { get; set; }

    public Func<CommandKind, CancellationToken, Task>? AfterAsync { get; set; }

    public Func<CancellationToken, Task>? BeforeWatchAsync { get; set; }

    public Func<CommandResult, CommandResult>? ChangeResult { get; set; }

    public ClusterEpoch? Epoch { get; set; }

    public int Requests { get; private set; }

    public int StartedWatches { get; private set; }

    public int WatchedRevisions { get; private set; }

    public int OpenWatches { get; private set; }

    public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
        SendAsync(command, () => inner.ProposeAsync(command, cancellationToken), cancellationToken);

    public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
        SendAsync(query, () => inner.QueryAsync(query, consistency, cancellationToken), cancellationToken);

    public async IAsyncEnumerable<StoreChanges> WatchAsync(
        StoreWatchRequest watch, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        StartedWatches++;
        OpenWatches++;
        try
        {
            if (BeforeWatchAsync is not null) await BeforeWatchAsync(cancellationToken);
            await foreach (var changes in inner.WatchAsync(watch, cancellationToken))
            {
                WatchedRevisions++;
                yield return changes;
            }
        }
        finally
        {
            OpenWatches--;
        }
    }

    private async Task<CommandResult> SendAsync(StoreRequest request, Func<Task<CommandResult>> send, CancellationToken stop)
    {
        (++Requests).ShouldBeLessThan(1000, "the requests do not end");
        if (BeforeAsync is not null) await BeforeAsync(request.Kind, stop);
        stop.ThrowIfCancellationRequested();
        var result = await send();
        if (AfterAsync is not null) await AfterAsync(request.Kind, stop);
        return ChangeResult?.Invoke(result) ?? result;
    }
}
