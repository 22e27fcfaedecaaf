namespace ActorQuorum.AkkaHosting.Persistence.Journal;

/// <summary>
/// The sequence numbers that writers may leave out. A rejected write uses up numbers, and an actor that recovers from a snapshot continues
/// after it, even if the journal ends earlier. Any other gap is a hole, which the journal refuses. Any thread can use this class.
/// </summary>
internal sealed class SequenceGaps
{
    /// <summary>The writer of a forgotten gap fails once, and then recovers.</summary>
    private const int MaxGaps = 100_000;

    /// <summary>Maps a writer's next number to the last one that is stored.</summary>
    private readonly Dictionary<(string PersistenceId, string? WriterGuid, long Next), long> _gaps = [];

    /// <summary>A recovery does not name its writer, so its <paramref name="writerGuid"/> is null.</summary>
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

    /// <summary>Whether a number lies in a gap after the stored events. It searches all gaps.</summary>
    public bool Contains(string persistenceId, long stored, long number)
    {
        lock (_gaps) return _gaps.Any(gap => gap.Key.PersistenceId == persistenceId && gap.Value == stored && number < gap.Key.Next);
    }

    /// <summary>Returns the highest stored number that the writer of an event knows of.</summary>
    public long TakeStoredBefore(string persistenceId, string? writerGuid, long next)
    {
        lock (_gaps)
        {
            if (_gaps.Remove((persistenceId, writerGuid, next), out var stored)) return stored;
            return _gaps.Remove((persistenceId, null, next), out stored) ? stored : next - 1;
        }
    }
}
