using ActorQuorum.Requests;

namespace ActorQuorum.Duties.Admission;

/// <summary>
/// A leaky-bucket rate limiter for one class of write requests, used by <see cref="WriteAdmission"/>. It assigns each request an admission
/// time in order of arrival, so that the admitted bytes stay within a rate.
/// </summary>
/// <param name="burst">
/// How much unused time may accumulate as credit. A burst is needed because waiting requests are retried only once per tick.
/// </param>
/// <param name="maxWaiting">
/// The most requests that may wait. Further ones are rejected, so that the node keeps capacity for other requests.
/// </param>
/// <param name="maxPause">The longest that one request delays the next, so that a higher rate takes effect soon.</param>
internal sealed class PaceLane(TimeSpan burst, int maxWaiting, TimeSpan maxPause)
{
    private readonly Dictionary<long, TimeSpan> _turns = [];
    private readonly Queue<(long Id, TimeSpan Deadline)> _known = new();
    private readonly Queue<TimeSpan> _waiting = new();
    private TimeSpan _freeAt;

    public bool IsFree(TimeSpan now) => _freeAt <= now;

    /// <summary>Returns the admission time already assigned to a waiting request, or null.</summary>
    public TimeSpan? FindTurn(Request request) => _turns.TryGetValue(request.Id, out var turn) ? turn : null;

    /// <summary>
    /// Assigns a request its admission time and charges its cost. Returns null if too many requests are waiting, or if that time would be
    /// too close to the request's deadline.
    /// </summary>
    public TimeSpan? TakeTurn(Request request, long costBytes, long bytesPerSecond, TimeSpan now)
    {
        while (_waiting.TryPeek(out var passed) && passed <= now) _waiting.Dequeue();
        var turn = _freeAt;
        if (turn > now)
        {
            if (_waiting.Count >= maxWaiting || turn + burst + (request.Timeout / 4) > request.Deadline) return null;
            _turns[request.Id] = turn;
            _known.Enqueue((request.Id, request.Deadline));
            _waiting.Enqueue(turn);
        }

        Spend(costBytes, bytesPerSecond, now);
        return turn;
    }

    /// <summary>Charges a cost by postponing the next admission.</summary>
    public void Spend(long costBytes, long bytesPerSecond, TimeSpan now)
    {
        var start = _freeAt > now - burst ? _freeAt : now - burst;
        _freeAt = start + TimeSpan.FromSeconds(Math.Min((double)costBytes / bytesPerSecond, maxPause.TotalSeconds));
    }

    public void ForgetEnded(TimeSpan now)
    {
        while (_known.TryPeek(out var oldest) && oldest.Deadline <= now) _turns.Remove(_known.Dequeue().Id);
    }
}
