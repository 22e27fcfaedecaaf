using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Writing;

/// <summary>A record that waits to be stored, with its head and its index entries.</summary>
/// <param name="persistenceId">The persistence id.</param>
/// <param name="knownHighest">The highest stored sequence number that the writer knows of.</param>
/// <param name="cancellationToken">Once it is cancelled, the write is no longer sent.</param>
internal sealed class RecordWrite(string persistenceId, long knownHighest, CancellationToken cancellationToken) : TaskCompletionSource
{
    private readonly List<StoredEvent> _events = new(1);
    private HashSet<string>? _tags;

    public string PersistenceId => persistenceId;

    public KeyName Id { get; } = KeyName.Of(persistenceId);

    public long KnownHighest => knownHighest;

    public CancellationToken CancellationToken => cancellationToken;

    public int EventCount => _events.Count;

    public int TagCount => _tags?.Count ?? 0;

    public int OperationCount => AppendRecord.UntaggedKeys + TagCount;

    /// <summary>An upper bound for the write's share of the request.</summary>
    public long SizeBytes { get; private set; }

    /// <summary>The head that has made the store refuse this write, or null.</summary>
    public long? ConflictingHead { get; private set; }

    /// <inheritdoc cref="AppendRecord.Continues"/>
    public bool Continues { get; set; }

    /// <inheritdoc cref="AppendRecord.KnownWriter"/>
    public int? KnownWriter { get; set; }

    /// <inheritdoc cref="AppendRecord.Writer"/>
    public int Writer
    {
        get => field != 0 ? field : field = _events[^1].Writer;
        init;
    }

    public long LastSequenceNr => _events[^1].SequenceNr;

    /// <summary>Whether the head is expected to be missing.</summary>
    private bool IsFirst => knownHighest == 0;

    public void Add(ReadOnlySpan<StoredEvent> events, long sizeBytes)
    {
        _events.AddRange(events);
        foreach (var next in events)
            foreach (var tag in next.Tags)
                (_tags ??= []).Add(tag);
        SizeBytes += sizeBytes;
    }

    public void Refuse(IdRecord stored)
    {
        ConflictingHead = stored.IsErasing ? long.MaxValue : stored.Head;
        TrySetException(RecordErrors.Unexpected(stored, knownHighest));
    }

    /// <summary>Returns a write that stores the same events as the first ones of their id.</summary>
    public RecordWrite AsFirst() => Copy(highest: 0);

    /// <summary>Returns a write for another attempt.</summary>
    public RecordWrite Again() => Copy(knownHighest);

    /// <summary>Ends this write as its last attempt has ended.</summary>
    public void EndLike(RecordWrite attempt)
    {
        ConflictingHead = attempt.ConflictingHead;
        TrySetFromTask(attempt.Task);
    }

    public void AddTo(PackedWriter append, PackedWriter scratch) => AppendBatch.Write(
        append, Id, knownHighest, _events[^1].SequenceNr, (IReadOnlyCollection<string>?)_tags ?? [],
        new EventRecord(0, Id.IsHashed ? persistenceId : "", _events).WriteTo(scratch.Reset()).Written);

    /// <summary>Adds the comparison that refuses a second writer or a hole, and the puts.</summary>
    public void AddTo(TxnRequest txn, List<RequestOp> puts, PersistenceKeys keys, Epoch epoch, int lastPosition)
    {
        var record = new EventRecord(epoch.Number, Id.IsHashed ? persistenceId : "", _events);
        var (head, last, indexValue) = (keys.Head(Id), record.LastSequenceNr, epoch.EncodeIndexValue(lastPosition));
        txn.Compare.Add(IsFirst ? [Txn.ModifiedAt(head, 0)] : [Txn.HasHeadFrom(head, knownHighest), Txn.HasHeadTo(head, knownHighest)]);
        puts.Add(Txn.Put(head, Head.Encode(last)));
        puts.Add(Txn.Put(keys.Record(Id, last), record.Encode()));
        puts.Add(Txn.Put(keys.IndexKey(null, epoch.Number, Id, last), indexValue));
        if (IsFirst) puts.Add(Txn.Put(keys.Id(Id), new PackedWriter().Text(persistenceId).ToValue()));
        if (_tags is null) return;
        foreach (var tag in _tags) puts.Add(Txn.Put(keys.IndexKey(tag, epoch.Number, Id, last), indexValue));
    }

    private RecordWrite Copy(long highest)
    {
        var copy = new RecordWrite(persistenceId, highest, cancellationToken) { Writer = Writer, KnownWriter = KnownWriter };
        copy.Add([.. _events], SizeBytes);
        return copy;
    }
}
