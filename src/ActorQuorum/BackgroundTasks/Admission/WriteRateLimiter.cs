using ActorQuorum.Requests;

namespace ActorQuorum.BackgroundTasks.Admission;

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
internal sealed class WriteRateLimiter(TimeSpan burst, int maxWaiting, TimeSpan maxPause)
{
    private readonly Dictionary<long, TimeSpan> _admissionTimes = [];
    private readonly Queue<(long Id, TimeSpan Deadline)> _deadlines = new();
    private readonly Queue<TimeSpan> _waiting = new();
    private TimeSpan _nextAdmissionAt;

    /// <summary>Whether a new request would be admitted without waiting.</summary>
    public bool IsFree(TimeSpan now) => _nextAdmissionAt <= now;

    /// <summary>Returns the admission time already assigned to a waiting request, or null.</summary>
    public TimeSpan? FindAdmissionTime(Request request) => _admissionTimes.TryGetValue(request.Id, out var admitAt) ? admitAt : null;

    /// <summary>
    /// Assigns a request its admission time and charges its cost. Returns null if too many requests are waiting, or if that time would be
    /// too close to the request's deadline.
    /// </summary>
    public TimeSpan? ScheduleAdmission(Request request, long costBytes, long bytesPerSecond, TimeSpan now)
    {
        while (_waiting.TryPeek(out var passed) && passed <= now) _waiting.Dequeue();
        var admitAt = _nextAdmissionAt;
        if (admitAt > now)
        {
            // After its admission, a request must still have a quarter of its timeout left for replication.
            if (_waiting.Count >= maxWaiting || admitAt + burst + (request.Timeout / 4) > request.Deadline) return null;
            _admissionTimes[request.Id] = admitAt;
            _deadlines.Enqueue((request.Id, request.Deadline));
            _waiting.Enqueue(admitAt);
        }

        Spend(costBytes, bytesPerSecond, now);
        return admitAt;
    }

    /// <summary>Charges a cost by postponing the next admission.</summary>
    public void Spend(long costBytes, long bytesPerSecond, TimeSpan now)
    {
        var start = _nextAdmissionAt > now - burst ? _nextAdmissionAt : now - burst;
        _nextAdmissionAt = start + TimeSpan.FromSeconds(Math.Min((double)costBytes / bytesPerSecond, maxPause.TotalSeconds));
    }

    public void RemoveExpired(TimeSpan now)
    {
        while (_deadlines.TryPeek(out var oldest) && oldest.Deadline <= now) _admissionTimes.Remove(_deadlines.Dequeue().Id);
    }
}
