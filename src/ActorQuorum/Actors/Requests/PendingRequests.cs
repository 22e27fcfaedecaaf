using System.Collections.Immutable;
using ActorQuorum.Core.Raft;
using ActorQuorum.Metrics;

namespace ActorQuorum.Actors.Requests;

/// <summary>
/// A node's unanswered requests. Each completes exactly once: with a result, with an error or by cancellation.
/// </summary>
/// <param name="maxRequests">The maximum number of requests per member.</param>
/// <param name="maxBytes">The maximum total size of the requests per member.</param>
/// <param name="seed">Determines the first request id of this process.</param>
internal sealed class PendingRequests(long maxRequests, long maxBytes, ulong seed)
{
    /// <summary>High bits cleared in the random first id, so that later ids stay within the wire format's limit.</summary>
    private const int UnusedIdBits = 4;

    private readonly Dictionary<long, Request> _byId = [];
    private readonly SortedDictionary<(long Index, long Term), Request> _byPosition = [];
    private readonly SortedDictionary<long, Request> _waiting = [];
    // Ids start at a random value, so that a late answer to a request from before a restart does not match a new request.
    private long _lastId = (long)(seed >> UnusedIdBits);
    private long _sizeBytes;

    /// <summary>The cluster size. The limits scale with it, because every member can forward its requests to this node.</summary>
    public int MemberCount { get; set; } = 1;

    public long MaxRequests => maxRequests * MemberCount;

    public int Count => _byId.Count;

    /// <summary>
    /// Whether the limit is reached. This can happen even though each member limits its own requests: when clients cancel, their
    /// member admits new requests while the old ones are still pending on the leader.
    /// </summary>
    public bool IsFull => _byId.Count >= MaxRequests || _sizeBytes >= maxBytes * MemberCount;

    public int WaitingCount => _waiting.Count;

    public void Add(Request request, TimeSpan now)
    {
        request.Id = ++_lastId;
        request.Deadline = now + request.Timeout;
        _byId.Add(request.Id, request);
        _sizeBytes += request.Payload.Length;
    }

    public Request? Find(long id) => _byId.GetValueOrDefault(id);

    /// <summary>Defers a request until it can be routed again, typically when a leader is known.</summary>
    public void Defer(Request request)
    {
        request.Stage = RequestStage.Waiting;
        _waiting[request.Id] = request;
    }

    /// <summary>Removes and returns the deferred requests, oldest first.</summary>
    public ImmutableArray<Request> TakeWaiting()
    {
        if (_waiting.Count == 0) return [];
        ImmutableArray<Request> waiting = [.. _waiting.Values];
        _waiting.Clear();
        return waiting;
    }

    public void MarkLogged(Accepted accepted)
    {
        if (Find(accepted.RequestId) is not { } request) return;
        request.Stage = RequestStage.InLog;
        request.Position = (accepted.Index, accepted.Term);
        _byPosition.Add(request.Position, request);
    }

    /// <summary>Answers the requests of applied commands.</summary>
    /// <returns>The requests whose entry was replaced by another one. They had no effect.</returns>
    public ImmutableArray<Request> CompleteApplied(ImmutableArray<AppliedCommand> commands, DurationTally seconds, TimeSpan now)
    {
        foreach (var (index, term, result) in commands)
        {
            if (result is null || !_byPosition.TryGetValue((index, term), out var request) || !Remove(request)) continue;
            seconds.Record((now - (request.Deadline - request.Timeout)).TotalSeconds);
            request.ReplyTo.Answer(result);
        }

        if (_byPosition.Count == 0) return [];
        var replaced = LoggedUpTo(commands[^1].Index);
        foreach (var request in replaced) _byPosition.Remove(request.Position);
        return replaced;
    }

    public ImmutableArray<Request> LoggedUpTo(long index) => [.. _byPosition.TakeWhile(p => p.Key.Index <= index).Select(p => p.Value)];

    /// <summary>Returns false if the request has already completed.</summary>
    public bool Remove(Request request)
    {
        if (request.Stage == RequestStage.InLog) _byPosition.Remove(request.Position);

        // Remove a deferred request right away. Otherwise, abandoned requests would pile up for as long as there is no leader.
        else if (request.Stage == RequestStage.Waiting) _waiting.Remove(request.Id);
        if (!_byId.Remove(request.Id)) return false;
        _sizeBytes -= request.Payload.Length;
        return true;
    }

    public ImmutableArray<Request> GetForwarded() => [.. _byId.Values.Where(request => request.Stage == RequestStage.Forwarded)];

    public ImmutableArray<Request> GetOverdue(TimeSpan now) => [.. _byId.Values.Where(request => request.Deadline <= now)];

    public ImmutableArray<Request> All() => [.. _byId.Values];
}
