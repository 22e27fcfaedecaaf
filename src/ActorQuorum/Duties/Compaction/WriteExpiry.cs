using ActorQuorum.Configuration;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Writes;

namespace ActorQuorum.Duties.Compaction;

/// <summary>
/// Expires write sessions and idempotency keys through the log. Every node notes when it had applied which index, so a new leader
/// continues where the old one stopped. A restart loses these notes, which only delays the expiry.
/// </summary>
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

        // The command also seals the checksum for the state check. An idle cluster sends none once everything has expired.
        var writes = context.State.View.Writes;
        var isDue = writes.Checksum != writes.Seal
            || (writes.OldestSessionUse > 0 && writes.OldestSessionUse <= sessionsUpTo)
            || (writes.OldestKey > 0 && writes.OldestKey <= keysUpTo);
        if (isDue && _command.IsReady && context.Node.View.DiskSpace != DiskSpace.VeryLow)
            _command.Send(PastWrites.EncodeForget(sessionsUpTo, keysUpTo));
    }

    private int FindMark(TimeSpan notAfter) => _marks.FindLastIndex(mark => mark.Time <= notAfter);
}
