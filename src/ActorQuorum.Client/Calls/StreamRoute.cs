using ActorQuorum.Client.Transport;
using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>Chooses where a call without a deadline continues after a failure: at the next endpoint, and on a new connection.</summary>
/// <param name="endpoints">The endpoints, which are tried in rounds.</param>
/// <param name="usesWatchLink">Whether the call uses the connection for watches.</param>
internal sealed class StreamRoute(EndpointGroup endpoints, bool usesWatchLink = false)
{
    private Queue<Endpoint> _round = new(endpoints.InOrder());
    private Backoff _pauses;
    private Link? _link;
    private int _generation;

    public Endpoint Endpoint => _round.Peek();

    public bool IsLastOfRound => _round.Count == 1;

    /// <inheritdoc cref="IChannel.ReceivedBytes"/>
    public long ReceivedBytes => _link?.Channel.ReceivedBytes ?? 0;

    /// <summary>Begins an attempt at <see cref="Endpoint"/>.</summary>
    public CallInvoker Begin()
    {
        _link = usesWatchLink ? Endpoint.WatchLink : Endpoint.Link;
        _generation = _link.Generation;
        return _link.Channel.Calls;
    }

    /// <summary>Gives up the connection of the failed attempt, because a new one may reach a better node at the same address.</summary>
    public void OnFailed()
    {
        _link?.Replace(_generation);
        if (Endpoint.Login?.IsWaitingAt(Endpoint.Calls) != true) return;

        // The login uses the connection for calls.
        _ = Endpoint.Health.CheckAsync();
        Endpoint.Login.PassOverSlowAttempt(Endpoint.Calls);
    }

    public Task MoveOnAsync(CancellationToken cancellationToken)
    {
        var failed = _round.Dequeue();
        if (_round.Count == 0) _round = new(endpoints.InOrder().OrderBy(endpoint => endpoint == failed));
        return Task.Delay(_pauses.Next(), Scheduler.Time, cancellationToken);
    }
}
