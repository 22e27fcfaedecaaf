using System.Collections.Concurrent;

namespace ActorQuorum.Requests;

/// <summary>
/// The requests of this process on their way to the NodeActor. The inbox itself is the message, so requests that arrive together cost
/// one. Any thread can add, and only the NodeActor takes. <c>limits.pending-requests</c> bounds the requests whose callers wait.
/// </summary>
internal sealed class RequestInbox
{
    private readonly ConcurrentQueue<Request> _requests = new();
    private int _isAnnounced;

    public int Count => _requests.Count;

    /// <summary>Returns true if the caller must send the inbox to the NodeActor.</summary>
    public bool Add(Request request)
    {
        _requests.Enqueue(request);
        return TryAnnounce();
    }

    public Request? Take() => _requests.TryDequeue(out var request) ? request : null;

    /// <summary>Returns true if requests are left, and the NodeActor must send the inbox to itself.</summary>
    public bool EndTaking()
    {
        Interlocked.Exchange(ref _isAnnounced, 0);
        return !_requests.IsEmpty && TryAnnounce();
    }

    private bool TryAnnounce() => Interlocked.Exchange(ref _isAnnounced, 1) == 0;
}
