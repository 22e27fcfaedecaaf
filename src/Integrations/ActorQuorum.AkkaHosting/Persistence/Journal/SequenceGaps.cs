namespace ActorQuorum.AkkaHosting.Persistence.Journal;

/// <summary>
/// Tracks the legitimate gaps in the sequence numbers of persistence IDs, because the journal rejects a write that leaves any other gap.
/// This class is thread-safe.
/// </summary>
/// <remarks>
/// A gap is legitimate in two cases: a rejected write has used up sequence numbers, or an actor has recovered from a snapshot that is ahead
/// of the journal's last event.
/// </remarks>
internal sealed class SequenceGaps
{
    /// <summary>Above this limit, gaps are evicted. The writer of an evicted gap fails once, and then recovers.</summary>
    private const int MaxGaps = 100_000;

    /// <summary>Maps the next sequence number that a writer will use to the highest sequence number that is stored.</summary>
    private readonly Dictionary<(string PersistenceId, string? WriterGuid, long Next), long> _gaps = [];

    /// <summary>
    /// Records a gap. <paramref name="writerGuid"/> is null for a gap found in a recovery, because Akka does not pass the writer there.
    /// </summary>
    public void Add(string persistenceId, string? writerGuid, long next, long stored)
    {
        lock (_gaps)
        {
            if (_gaps.Count >= MaxGaps)
                foreach (var forgotten in _gaps.Keys.Take(MaxGaps / 10).ToList())
                    _gaps.Remove(forgotten);
            _gaps[(persistenceId, writerGuid, next)] = stored;
        }
    }

    /// <summary>Whether a sequence number lies in a gap that follows the stored events. This is a linear search.</summary>
    public bool Contains(string persistenceId, long stored, long number)
    {
        lock (_gaps) return _gaps.Any(gap => gap.Key.PersistenceId == persistenceId && gap.Value == stored && number < gap.Key.Next);
    }

    /// <summary>
    /// Returns the highest sequence number that should be stored before <paramref name="next"/>, and removes the matching gap. Without a
    /// gap, it is <paramref name="next"/> - 1.
    /// </summary>
    public long TakeStoredBefore(string persistenceId, string? writerGuid, long next)
    {
        lock (_gaps)
        {
            if (_gaps.Remove((persistenceId, writerGuid, next), out var stored)) return stored;
            return _gaps.Remove((persistenceId, null, next), out stored) ? stored : next - 1;
        }
    }
}
