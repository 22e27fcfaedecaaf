using ActorQuorum.Commands;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Locks;

/// <summary>A store that has only leases, and answers at once.</summary>
/// <param name="answers">Gets each request's kind, and whether it avoids the pool. It returns false to lose the request.</param>
internal sealed class FakeLeaseGateway(Func<CommandKind, bool, bool> answers) : IStoreGateway
{
    public QuorumException? Outage { get; init; }

    /// <summary>Delivers an answer that avoids the pool. It can do so later.</summary>
    public Action<Action> Deliver { get; init; } = deliver => deliver();

    public void QueryWithoutPool(UrgentQuery query)
    {
        var answer = Answer(query.Query, avoidsPool: true);
        Deliver(() => query.Done(answer));
    }

    public async Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
        Answer(command, avoidsPool: false) ?? throw new QuorumException(QuorumError.TimedOut, "no answer");

    public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
        ProposeAsync(query, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    private CommandResult? Answer(StoreRequest request, bool avoidsPool) =>
        answers(request.Kind, avoidsPool) ? new(0, null, 1, default) : null;
}
