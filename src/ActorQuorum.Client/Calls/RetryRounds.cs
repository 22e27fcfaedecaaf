using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Calls;

/// <summary>Decides whether a request that no endpoint has accepted is offered to all of them again, and when.</summary>
/// <param name="startedAt">When the first round began, as a timestamp of <see cref="Scheduler.Time"/>.</param>
/// <param name="timeout">The total timeout of all rounds.</param>
internal sealed class RetryRounds(long startedAt, TimeSpan timeout)
{
    /// <summary>The least time that a round gets.</summary>
    private static readonly TimeSpan s_minRound = TimeSpan.FromMilliseconds(200);

    private Backoff _pauses;
    private TimeSpan _roundStart;
    private CallFailedException? _previous;

    /// <summary>Waits for the next round. Returns false if another round cannot succeed, or if there is no time for it.</summary>
    public async Task<bool> WaitAsync(CallFailedException failure, CancellationToken cancellationToken)
    {
        // A node that stops during the handshake looks like a mismatch of TLS settings, but only once.
        if (!failure.IsTemporary || (failure.IsTlsError && _previous is { IsTlsError: true })) return false;

        // A round that the deadline cuts short would hide the cause, and could leave the outcome of a write unknown. The first round is
        // no measure for failed connections, because it includes the start of the client.
        var elapsed = Scheduler.Time.GetElapsedTime(startedAt);
        var expected = _previous is null && failure.IsUnreachable ? TimeSpan.Zero : 1.25 * (elapsed - _roundStart);
        var pause = _pauses.Next();
        if (elapsed + pause + expected + s_minRound > timeout) return false;
        await Task.Delay(pause, Scheduler.Time, cancellationToken).AnyContext();
        _roundStart = Scheduler.Time.GetElapsedTime(startedAt);
        _previous = failure;
        return _roundStart + (s_minRound / 2) <= timeout;
    }
}
