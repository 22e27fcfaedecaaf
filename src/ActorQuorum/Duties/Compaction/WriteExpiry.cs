using ActorQuorum.Configuration;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Writes;

namespace ActorQuorum.Duties.Compaction;

/// <summary>
/// The background task that expires the records used to deduplicate retried writes: client write sessions and idempotency keys.
/// </summary>
/// <remarks>
/// The state machine has no clock, so each record holds the log index of its last use. Every node samples which index it had applied at
/// which time, and the leader proposes a command that deletes the records older than the index that corresponds to their lifetime. A new
/// leader therefore continues where the old one stopped. A restart loses the samples, which only delays the expiry.
/// </remarks>
internal sealed class WriteExpiry(DutyContext context) : IDuty
{
    private const int MarksPerSessionTime = 10;

    private readonly LimitOptions _limits = context.Node.Options.Limits;
    private readonly LeaderCommand _command = new(context);
    private readonly List<(TimeSpan Time, long Index)> _marks = [];

    public void Tick()
    {
        var now = context.Now;
        if (_marks.Count > 0 && now - _marks[^1].Time < _limits.WriteSessionTime / MarksPerSessionTime) return;
        _marks.Add((now, context.State.AppliedIndex));
        var (sessions, keys) = (FindMark(now - _limits.WriteSessionTime), FindMark(now - _limits.IdempotencyKeyTime));
        var (sessionsUpTo, keysUpTo) = (sessions < 0 ? 0 : _marks[sessions].Index, keys < 0 ? 0 : _marks[keys].Index);
        _marks.RemoveRange(0, Math.Max(0, Math.Min(sessions, keys)));

        // The command also fixes the checksum of these records that the corruption check compares. An idle cluster proposes nothing once
        // everything has expired.
        var writes = context.State.View.Writes;
        var isDue = writes.Checksum != writes.Seal
            || (writes.OldestSessionUse > 0 && writes.OldestSessionUse <= sessionsUpTo)
            || (writes.OldestKey > 0 && writes.OldestKey <= keysUpTo);
        if (isDue && _command.IsReady && context.Node.View.DiskSpace != DiskSpace.VeryLow)
            _command.Send(PastWrites.EncodeForget(sessionsUpTo, keysUpTo));
    }

    private int FindMark(TimeSpan notAfter) => _marks.FindLastIndex(mark => mark.Time <= notAfter);
}
