using ActorQuorum.Configuration;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Deduplication;

namespace ActorQuorum.BackgroundTasks.Compaction;

/// <summary>
/// The background task that expires the records used to deduplicate retried writes: client write sessions and idempotency keys.
/// </summary>
/// <remarks>
/// The state machine has no clock, so each record holds the log index of its last use. Every node samples which index it had applied at
/// which time, and the leader proposes a command that deletes the records older than the index that corresponds to their lifetime. A new
/// leader therefore continues where the old one stopped. A restart loses the samples, which only delays the expiry.
/// </remarks>
internal sealed class DeduplicationExpiry(BackgroundTaskContext context, LimitOptions limits) : IBackgroundTask
{
    private const int SamplesPerSessionTime = 10;

    private readonly SingleFlightProposer _proposer = new(context);
    private readonly List<(TimeSpan Time, long Index)> _samples = [];

    public void Tick()
    {
        var now = context.Now;
        if (_samples.Count > 0 && now - _samples[^1].Time < limits.WriteSessionTime / SamplesPerSessionTime) return;
        _samples.Add((now, context.State.AppliedIndex));
        var (sessionSample, keySample) = (FindLastSample(now - limits.WriteSessionTime), FindLastSample(now - limits.IdempotencyKeyTime));
        var (sessionsUpTo, keysUpTo) =
            (sessionSample < 0 ? 0 : _samples[sessionSample].Index, keySample < 0 ? 0 : _samples[keySample].Index);
        _samples.RemoveRange(0, Math.Max(0, Math.Min(sessionSample, keySample)));

        // Propose the command if a session or a key has expired, or if the records have changed since the last command. The command also
        // saves a checkpoint of the records' checksum, which the corruption check compares between members. An idle cluster proposes
        // nothing once everything has expired.
        var writes = context.State.View.Writes;
        var isDue = writes.Checksum != writes.CheckpointChecksum
            || (writes.OldestSessionUse > 0 && writes.OldestSessionUse <= sessionsUpTo)
            || (writes.OldestKey > 0 && writes.OldestKey <= keysUpTo);
        if (isDue && _proposer.IsReady && context.Replica.DiskSpace != DiskSpace.VeryLow)
            _proposer.Send(DeduplicationTables.EncodeForget(sessionsUpTo, keysUpTo));
    }

    /// <summary>Returns the position of the last sample taken at or before a time, or -1.</summary>
    private int FindLastSample(TimeSpan notAfter) => _samples.FindLastIndex(sample => sample.Time <= notAfter);
}
