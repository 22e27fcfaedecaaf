using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>
/// The state machine of one cluster, without Raft and without a disk. So a run can afford many backups, restores and copies. The other run
/// of the journal has whole clusters.
/// </summary>
internal sealed class BareCluster
{
    /// <summary>A restore skips revisions, as the real one does by the clock.</summary>
    private const long RevisionsPerRestore = 1_000_000;

    private readonly KeyValueStore _store = new();
    private readonly List<ReadOnlyMemory<byte>> _log = [];

    /// <param name="raftId">It must be higher than that of each earlier cluster.</param>
    /// <param name="backup">The result of <see cref="SaveBackup"/>, or null for an empty cluster.</param>
    public BareCluster(ulong raftId, IEnumerable<ReadOnlyMemory<byte>>? backup = null)
    {
        RaftId = raftId;
        _store.RaiseLevel(1, FeatureLevel.Current);
        foreach (var command in backup ?? []) Apply(command);
        var skip = SkipCommand.Encode(new(Target: (long)raftId * RevisionsPerRestore, Fallback: 2));
        if (backup is not null) QuorumStore.EnsureSuccess(Apply(skip));
    }

    public ulong RaftId { get; }

    public long Revision => _store.Revision;

    public bool IsCopy { get; init; }

    public ReadOnlyMemory<byte>[] SaveBackup() => [.. _log];

    /// <summary>Returns null if the cluster has no map of the journal.</summary>
    public JournalShare? FindShare(PersistenceKeys keys) => JournalShare.Find(_store.View.Keys, keys.Share.Span);

    /// <summary>Returns each stored event's serial number, with the revision that has stored it.</summary>
    public IEnumerable<(int Serial, long Revision)> ListEvents(PersistenceKeys keys)
    {
        var request = StoreReader.Request(PersistenceKeys.WithPrefix(keys.Key('e')), limit: 0);
        var records = RangeResponse.Parser.ParseFrom(Query(Command.Encode(CommandKind.Range, request)).Payload.Span).Kvs;
        return records.SelectMany(
            stored => EventRecord.Decode(stored).Events,
            (stored, next) => (BitConverter.ToInt32(next.Payload.Bytes), stored.CreateRevision));
    }

    public CommandResult Propose(ReadOnlyMemory<byte> command, DateTimeOffset now) =>
        Apply(AppendBatch.NeedsStamp(command.Span) ? AppendBatch.Stamp(command, RaftId, now) : command);

    /// <summary>Adds the header that a server would. In protobuf, fields can come in any order.</summary>
    public CommandResult Query(ReadOnlyMemory<byte> query)
    {
        var result = _store.View.Query(query);
        var header = new RangeResponse { Header = new() { ClusterId = RaftId } }.ToByteArray();
        return result.IsSuccess ? result with { Payload = (byte[])[.. result.Payload.Span, .. header] } : result;
    }

    private CommandResult Apply(ReadOnlyMemory<byte> command)
    {
        _log.Add(command);
        return _store.Apply(_log.Count + 1, command);
    }
}
