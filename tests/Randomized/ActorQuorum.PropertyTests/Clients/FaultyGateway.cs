using ActorQuorum.Stores;

namespace ActorQuorum.PropertyTests.Clients;

internal enum RequestFault
{
    NotTaken,
    AnswerLost,

    /// <summary>The request takes effect after its caller has got an error.</summary>
    Late,

    /// <summary>This request and all later writes use up their whole time.</summary>
    Stuck,
}

/// <summary>Fails one chosen request of a real client.</summary>
internal sealed class FaultyGateway(IStoreGateway inner, TimeProvider time) : IStoreGateway
{
    public static readonly TimeSpan RequestTime = TimeSpan.FromSeconds(6);

    public RequestFault? Fault { get; set; }

    public int RequestsBeforeFault { get; set; }

    public async Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken)
    {
        switch (TakeFault())
        {
            case null: return await inner.ProposeAsync(command, cancellationToken);
            case RequestFault.NotTaken: throw new QuorumException(QuorumError.NoLeader, "no quorum");
            case RequestFault.AnswerLost: await inner.ProposeAsync(command, cancellationToken); break;
            case RequestFault.Late: _ = ProposeLateAsync(command); break;
            default: await Task.Delay(RequestTime, time, cancellationToken); break;
        }

        throw new QuorumException(QuorumError.OutcomeUnknown, "no answer");
    }

    public async Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken) =>
        TakeFault() is null or RequestFault.Stuck
            ? await inner.QueryAsync(query, consistency, cancellationToken)
            : throw new QuorumException(QuorumError.TimedOut, "no answer");

    public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
        inner.WatchAsync(watch, cancellationToken);

    private RequestFault? TakeFault() => Fault == RequestFault.Stuck || RequestsBeforeFault-- == 0 ? Fault : null;

    private async Task ProposeLateAsync(StoreRequest command)
    {
        await Task.Delay(TimeSpan.FromSeconds(1), time);
        await inner.ProposeAsync(command, CancellationToken.None);
    }
}
