using System.Runtime.CompilerServices;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Journals.Fakes;

/// <summary>Asks for its target at each request, which can throw. A watch ends after 10 ms without a change, so readers poll.</summary>
internal sealed class RelayGateway(Func<IStoreGateway> target) : IStoreGateway
{
    public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
        target().ProposeAsync(command, cancellationToken);

    public async Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
        await target().QueryAsync(query, consistency, cancellationToken);

    public async IAsyncEnumerable<StoreChanges> WatchAsync(
        StoreWatchRequest watch, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        target();
        await Task.Delay(TimeSpan.FromMilliseconds(10), Scheduler.Time, cancellationToken);
        yield break;
    }
}
