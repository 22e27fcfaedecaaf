using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.AkkaHosting.Persistence.Layout;
using ActorQuorum.Etcd;

namespace ActorQuorum.AkkaHosting.Persistence.Journal;

/// <summary>A record that waits to be stored, with its head and its index entries.</summary>
/// <param name="persistenceId">The persistence id.</param>
/// <param name="knownHighest">The highest stored sequence number that the writer knows of.</param>
/// <param name="cancellationToken">Once it is cancelled, the write is no longer sent.</param>
internal sealed class RecordWrite(string persistenceId, long knownHighest, CancellationToken cancellationToken) : TaskCompletionSource
{
    /// <summary>The record, the head, the entry in the index of all events, and the entry in the list of ids.</summary>
    private const int MaxUntaggedOperations = 4;

    private readonly List<StoredEvent> _events = new(1);
    private HashSet<string>? _tags;

    public string PersistenceId => persistenceId;

    public KeyName Id { get; } = KeyName.Of(persistenceId);

    public long KnownHighest => knownHighest;

    public CancellationToken CancellationToken => cancellationToken;

    /// <summary>Whether the head is expected to be missing.</summary>
    public bool IsFirst { get; set; } = knownHighest == 0;

    public int EventCount => _events.Count;

    public int TagCount => _tags?.Count ?? 0;

    public int OperationCount => MaxUntaggedOperations - (IsFirst ? 0 : 1) + TagCount;

    /// <summary>An upper bound for the write's share of the request.</summary>
    public long SizeBytes { get; private set; }

    public void Add(SerializedWrite write)
    {
        _events.AddRange(write.Events);
        if (write.Tags is { } tags) (_tags ??= []).UnionWith(tags);
        SizeBytes += write.SizeBytes;
    }

    /// <summary>Adds the comparison that refuses a second writer, and the puts.</summary>
    public void AddTo(TxnRequest txn, List<RequestOp> puts, PersistenceKeys keys, Epoch epoch, int lastPosition)
    {
        var record = new EventRecord(epoch.Number, Id.IsHashed ? persistenceId : "", _events);
        var (head, last, indexValue) = (keys.Head(Id), record.LastSequenceNr, epoch.EncodeIndexValue(lastPosition));
        txn.Compare.Add(IsFirst ? Txn.ModifiedAt(head, 0) : Txn.ValueBelow(head, Head.Encode(knownHighest + 1)));
        puts.Add(Txn.Put(head, Head.Encode(last)));
        puts.Add(Txn.Put(keys.Record(Id, last), record.Encode()));
        puts.Add(Txn.Put(PersistenceKeys.IndexKey(keys.AllIndex, epoch.Number, Id, last), indexValue));
        if (IsFirst) puts.Add(Txn.Put(keys.Id(Id), new ValueWriter().Text(persistenceId).ToValue()));
        if (_tags is null) return;
        foreach (var tag in _tags) puts.Add(Txn.Put(PersistenceKeys.IndexKey(keys.TagIndex(tag), epoch.Number, Id, last), indexValue));
    }
}
