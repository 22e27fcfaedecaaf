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
    private int _uses = 1;
    private long _progressAt = Scheduler.Time.GetTimestamp();
    private volatile bool _hasResponded;

    /// <inheritdoc cref="IChannel.IsOpening"/>
    public bool IsOpening => !_hasResponded && Scheduler.Time.GetElapsedTime(Volatile.Read(ref _progressAt)) < Dialer.Timeout;

    public void OnProgress()
    {
        if (!_hasResponded) Volatile.Write(ref _progressAt, Scheduler.Time.GetTimestamp());
    }

    public void OnResponse() => _hasResponded = true;

    /// <summary>Marks the connection as opening again, because the handler reconnects by itself when its socket has closed.</summary>
    public void OnDial()
    {
        _hasResponded = false;
        OnProgress();
    }

    public void Use() => Interlocked.Increment(ref _uses);

    public void Release()
    {
        if (Interlocked.Decrement(ref _uses) == 0) Dispose();
    }

    /// <summary>Adds a reference that is released when <paramref name="response"/> is disposed.</summary>
    public void KeepFor(HttpResponseMessage response)
    {
        var content = new KeepingContent(response.Content.ReadAsStream(), this);
        foreach (var (name, values) in response.Content.Headers.NonValidated) content.Headers.TryAddWithoutValidation(name, values);
        Use();
        response.Content = content;
    }

    private sealed class KeepingContent(Stream body, HttpConnection connection) : StreamContent(body)
    {
        private HttpConnection? _kept = connection;

        protected override void Dispose(bool disposing)
        {
            base.Dispose(disposing);
            Interlocked.Exchange(ref _kept, null)?.Release();
        }
    }
}
