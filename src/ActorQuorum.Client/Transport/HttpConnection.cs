using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Transport;

/// <summary>
/// A handler with one connection, which is disposed after its last use. A disposed handler still delivers the responses that have begun,
/// but it sends no more pings. So a call without a deadline counts as a use until its end.
/// </summary>
internal sealed class HttpConnection(SocketsHttpHandler handler) : HttpMessageInvoker(handler)
{
    /// <summary>The channel counts as one use, until it replaces this connection.</summary>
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

    /// <summary>The handler dials again by itself when its socket has closed.</summary>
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

    /// <summary>Adds a use that ends when the response is disposed.</summary>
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
