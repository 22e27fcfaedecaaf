using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// One attempt of a streaming call, such as a watch, on one endpoint. <see cref="CallRunner"/> passes it to the stream's code, which calls
/// <see cref="OnProgress"/> once the stream works. When the attempt is over, the runner calls <see cref="End"/>.
/// </summary>
internal sealed class StreamAttempt(Endpoint endpoint, Action onEstablished)
{
    private Link _link = endpoint.Link;
    private int _generation = endpoint.Link.Generation;
    private bool _isEstablished;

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
        if (!_isEstablished) onEstablished();
        _isEstablished = true;
    }

    /// <summary>Replaces the attempt's connection, because a new one may reach a healthier node behind the same address.</summary>
    public void End()
    {
        _link.Replace(_generation);
        if (endpoint.Login?.IsPendingOn(endpoint.Calls) != true) return;

        // The stream may have failed because it was waiting for a login, which uses the connection for unary calls. Check that connection
        // too.
        _ = endpoint.Health.CheckAsync();
        endpoint.Login.AbandonSlowAttempt(endpoint.Calls);
    }
}
