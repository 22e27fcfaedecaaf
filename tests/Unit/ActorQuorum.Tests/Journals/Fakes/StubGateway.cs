using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Journals.Fakes;

/// <summary>Lets a test answer each request.</summary>
internal sealed class StubGateway(Func<Task<CommandResult>> answer) : IStoreGateway
{
    public static CommandResult Success { get; } = new(0, null, 1, default);

    public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) => answer();

    public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
        answer();

    public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
        throw new NotSupportedException();
}
