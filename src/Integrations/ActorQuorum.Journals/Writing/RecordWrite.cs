using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;

namespace ActorQuorum.Journals.Writing;

/// <summary>
/// A pending journal write: events of one persistence ID that are stored atomically as one <see cref="EventRecord"/>, together with their
/// index entries and the ID's head (its highest sequence number). Its task completes when the write is stored or has failed.
/// </summary>
/// <param name="persistenceId">The persistence ID.</param>
/// <param name="knownHighest">The head that the writer expects. The write is rejected if the stored one differs.</param>
/// <param name="cancellationToken">Cancels the write unless it has already been sent.</param>
internal sealed class RecordWrite(string persistenceId, long knownHighest, CancellationToken cancellationToken) : TaskCompletionSource
{
    private readonly List<StoredEvent> _events = new(1);
    private HashSet<string>? _tags;

    public string PersistenceId => persistenceId;

    public KeyName Id { get; } = KeyName.Of(persistenceId);

    public long KnownHighest => knownHighest;

    public CancellationToken CancellationToken => cancellationToken;

    public int TagCount => _tags?.Count ?? 0;

    /// <summary>The number of keys that this write stores.</summary>
    public int OperationCount => AppendRecord.UntaggedKeys + TagCount;

    /// <summary>An upper bound for the size of this write in a request.</summary>
    public long SizeBytes { get; private set; }

    /// <summary>The stored head that caused this write to be rejected (<c>long.MaxValue</c> if the ID is being erased), or null.</summary>
    public long? ConflictingHead { get; private set; }

    /// <summary>
    /// Whether the write continues a history whose last event was verified in the cluster that owned the persistence ID before.
    /// </summary>
    public bool Continues { get; set; }

    /// <summary>The writer hash that the last stored event must have, or null to skip that check.</summary>
    public int? KnownWriterHash { get; set; }

    /// <summary>The fingerprint (a hash of the writer GUID) of the actor incarnation that makes this write.</summary>
    public int WriterHash
    {
        get => field != 0 ? field : field = _events[^1].WriterHash;
        init;
    }

    public long LastSequenceNr => _events[^1].SequenceNr;

    public void Add(ReadOnlySpan<StoredEvent> events, long sizeBytes)
    {
        _events.AddRange(events);
        foreach (var stored in events)
            foreach (var tag in stored.Tags)
                (_tags ??= []).Add(tag);
        SizeBytes += sizeBytes;
    }

    public void Reject(IdRecord stored)
    {
        ConflictingHead = stored.IsErasing ? long.MaxValue : stored.Head;
        TrySetException(RecordErrors.Unexpected(stored, knownHighest));
    }

    /// <summary>Returns a copy of this write that expects the persistence ID to have no events.</summary>
    public RecordWrite AsFirst() => Copy(highest: 0);

    /// <summary>Returns a copy of this write for another attempt.</summary>
    public RecordWrite CopyForRetry() => Copy(knownHighest);

    /// <summary>Completes this write with the outcome of its last attempt.</summary>
    public void CompleteFrom(RecordWrite attempt)
    {
        ConflictingHead = attempt.ConflictingHead;
        TrySetFromTask(attempt.Task);
    }

    /// <summary>
    /// Adds this write to an append command. The record's epoch (its section of the indexes) is left at zero, because the cluster chooses
    /// it.
    /// </summary>
    public void AddTo(PackedWriter append, PackedWriter scratch) => AppendBatch.Write(
        append, Id, knownHighest, _events[^1].SequenceNr, (IReadOnlyCollection<string>?)_tags ?? [],
        new EventRecord(0, Id.IsHashed ? persistenceId : "", _events).WriteTo(scratch.Reset()).Written);

    private RecordWrite Copy(long highest)
    {
        var copy = new RecordWrite(persistenceId, highest, cancellationToken)
        {
            WriterHash = WriterHash, KnownWriterHash = KnownWriterHash,
        };
        copy.Add([.. _events], SizeBytes);
        return copy;
    }
}
