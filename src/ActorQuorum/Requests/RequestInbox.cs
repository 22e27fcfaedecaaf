using System.Collections.Concurrent;

namespace ActorQuorum.Requests;

/// <summary>
/// A lock-free queue that carries this process's requests to the NodeActor. The inbox itself is sent as the actor message, and only when it
/// is not already in the mailbox, so requests that arrive together cost one message. Any thread can add requests, and only the NodeActor
/// takes them. <c>limits.pending-requests</c> bounds those whose callers are waiting.
/// </summary>
internal sealed class RequestInbox
{
    private readonly ConcurrentQueue<Request> _requests = new();
    private int _isScheduled;

    public int Count => _requests.Count;

    /// <summary>Adds a request. Returns true if the caller must send the inbox to the NodeActor.</summary>
    public bool Add(Request request)
    {
        _requests.Enqueue(request);
        return TrySchedule();
    }

    public Request? Take() => _requests.TryDequeue(out var request) ? request : null;

    /// <summary>
    /// Called when the NodeActor has finished taking requests. Returns true if some remain, in which case it must send the inbox to itself.
    /// </summary>
    public bool EndTaking()
    {
        Interlocked.Exchange(ref _isScheduled, 0);
        return !_requests.IsEmpty && TrySchedule();
    }

    private bool TrySchedule() => Interlocked.Exchange(ref _isScheduled, 1) == 0;
}
