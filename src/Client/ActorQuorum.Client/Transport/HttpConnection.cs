using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Transport;

/// <summary>
/// One reference-counted HTTP/2 connection of an <see cref="HttpChannel"/>, which is disposed when the channel has replaced it and its last
/// call has ended. A disposed handler still delivers responses that have begun, but stops sending keep-alive pings, so a call without a
/// deadline holds a reference until it ends.
/// </summary>
internal sealed class HttpConnection(SocketsHttpHandler handler) : HttpMessageInvoker(handler)
{
    /// <summary>The channel holds one reference until it replaces this connection.</summary>
    private int _referenceCount = 1;
    private MonotonicTimestamp _progressAt = MonotonicTimestamp.Now;
    private volatile bool _hasResponded;

    /// <inheritdoc cref="IChannel.IsOpening"/>
    public bool IsOpening => !_hasResponded && _progressAt.Elapsed < Dialer.Timeout;

    public void OnProgress()
    {
        if (!_hasResponded) _progressAt.SetToNow();
    }

    public void OnResponse() => _hasResponded = true;

    /// <summary>Marks the connection as opening again, because the handler reconnects by itself when its socket has closed.</summary>
    public void OnDial()
    {
        _hasResponded = false;
        OnProgress();
    }

    public void AddReference() => Interlocked.Increment(ref _referenceCount);

    public void Release()
    {
        if (Interlocked.Decrement(ref _referenceCount) == 0) Dispose();
    }

    /// <summary>Adds a reference that is released when <paramref name="response"/> is disposed.</summary>
    public void HoldUntilDisposed(HttpResponseMessage response)
    {
        var content = new ConnectionHoldingContent(response.Content.ReadAsStream(), this);
        foreach (var (name, values) in response.Content.Headers.NonValidated) content.Headers.TryAddWithoutValidation(name, values);
        AddReference();
        response.Content = content;
    }

    private sealed class ConnectionHoldingContent(Stream body, HttpConnection connection) : StreamContent(body)
    {
        private HttpConnection? _heldConnection = connection;

        protected override void Dispose(bool disposing)
        {
            base.Dispose(disposing);
            Interlocked.Exchange(ref _heldConnection, null)?.Release();
        }
    }
}
