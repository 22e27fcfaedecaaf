using ActorQuorum.Configuration;

namespace ActorQuorum.KeyValues.History;

/// <summary>
/// Determines the revision up to which the history is due for compaction. Every node tracks the age of revisions with its own clock,
/// so a new leader can continue the previous leader's schedule.
/// </summary>
internal sealed class CompactionSchedule(CompactionOptions options)
{
    /// <summary>A limit may be exceeded by a tenth, so that compactions are infrequent and free many revisions at a time.</summary>
    private const int Steps = 10;

    /// <summary>The revision of an empty store.</summary>
    private const long FirstRevision = 1;

    private readonly Queue<(TimeSpan At, long Revision)> _past = [];
    private TimeSpan _nextNote;
    private long _noted = FirstRevision;
    private long _aged = FirstRevision;

    /// <summary>Returns the revision to compact, or null. Call this method periodically on every node, including followers.</summary>
    public long? Find(TimeSpan now, long revision, long compacted)
    {
        if (options.MaxAge is { } maxAge) NoteAge(now, revision, maxAge);
        var due = _aged;
        if (options.MaxRevisions is { } most && revision - Math.Max(compacted, FirstRevision) > most + (most / Steps))
            due = Math.Max(due, revision - most);
        return due > Math.Max(compacted, FirstRevision) ? due : null;
    }

    private void NoteAge(TimeSpan now, long revision, TimeSpan maxAge)
    {
        if (revision > _noted && now >= _nextNote)
        {
            _past.Enqueue((now, revision));
            (_noted, _nextNote) = (revision, now + (maxAge / Steps));
        }

        while (_past.TryPeek(out var oldest) && now - oldest.At >= maxAge) _aged = _past.Dequeue().Revision;
    }
}
