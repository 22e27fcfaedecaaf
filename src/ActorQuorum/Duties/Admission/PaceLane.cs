using ActorQuorum.Requests;

namespace ActorQuorum.Duties.Admission;

/// <summary>Gives each request of one kind a time to pass, in the order of arrival, so that their costs stay within a rate.</summary>
/// <param name="burst">The rate of this much time can pass at once, because waiting requests are tried only once per tick.</param>
/// <param name="maxWaiting">Further requests are refused, so that the node still takes others.</param>
/// <param name="maxPause">No request delays the next one by more, so that a better rate takes effect soon.</param>
internal sealed class PaceLane(TimeSpan burst, int maxWaiting, TimeSpan maxPause)
{
    private readonly Dictionary<long, TimeSpan> _turns = [];
    private readonly Queue<(long Id, TimeSpan Deadline)> _known = new();
    private readonly Queue<TimeSpan> _waiting = new();
    private TimeSpan _freeAt;

    public bool IsFree(TimeSpan now) => _freeAt <= now;

    /// <summary>Returns the turn that a waiting request has got, or null.</summary>
    public TimeSpan? FindTurn(Request request) => _turns.TryGetValue(request.Id, out var turn) ? turn : null;

    /// <summary>Returns the time at which a request may pass, or null if that would be too late for it.</summary>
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
