using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;

namespace ActorQuorum.Client.Sessions;

/// <summary>One attempt of a call without a deadline.</summary>
internal sealed class StreamAttempt(Endpoint endpoint, Action onWorks)
{
    private Link _link = endpoint.Link;
    private int _generation = endpoint.Link.Generation;
    private bool _works;

    public Endpoint Endpoint => endpoint;

    /// <summary>Moves the attempt to the endpoint's connection for watches.</summary>
    public IChannel UseWatchLink()
    {
        _link = endpoint.WatchLink;
        _generation = _link.Generation;
        return _link.Channel;
    }

    /// <summary>Call this when the node has accepted the stream.</summary>
    public void OnProgress()
    {
        if (!_works) onWorks();
        _works = true;
    }

    /// <summary>Gives up the connection, because a new one may reach a better node at the same address.</summary>
    public void End()
    {
        _link.Replace(_generation);
        if (endpoint.Login?.IsWaitingAt(endpoint.Calls) != true) return;

        // The login uses the connection for calls.
        _ = endpoint.Health.CheckAsync();
        endpoint.Login.PassOverSlowAttempt(endpoint.Calls);
    }
}
