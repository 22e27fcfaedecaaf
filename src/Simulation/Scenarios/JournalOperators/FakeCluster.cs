using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>
/// A fake cluster that consists only of the key-value state machine, with no Raft and no disk. It is cheap enough for
/// <see cref="JournalOperatorRun"/> to make many backups, restores and copies. A backup is simply the list of applied commands.
/// </summary>
internal sealed class FakeCluster
{
    /// <summary>How far a restore bumps the revision. A real restore derives the bump from the clock.</summary>
    private const long RevisionsPerRestore = 1_000_000;

    private readonly KeyValueStore _store = new();
    private readonly List<ReadOnlyMemory<byte>> _log = [];

    /// <param name="raftId">The cluster ID, which must be higher than that of every cluster created earlier.</param>
    /// <param name="backup">The result of <see cref="SaveBackup"/>, or null for an empty cluster.</param>
    public FakeCluster(ulong raftId, IEnumerable<ReadOnlyMemory<byte>>? backup = null)
    {
        RaftId = raftId;
        _store.RaiseLevel(1, FeatureLevel.Current);
        foreach (var command in backup ?? []) Apply(command);

        // Like a real restore, jump to a revision above any that an earlier cluster has used.
        var skip = SkipRevisionsCommand.Encode(new(Target: (long)raftId * RevisionsPerRestore, Fallback: 2));
        if (backup is not null) QuorumStore.EnsureSuccess(Apply(skip));
    }

    public ulong RaftId { get; }

    public long Revision => _store.Revision;

    public bool IsCopy { get; init; }

    public ReadOnlyMemory<byte>[] SaveBackup() => [.. _log];

    /// <summary>Returns the record of which slices are assigned to this cluster, or null if it has none.</summary>
    public SliceAssignment? FindAssignment(PersistenceKeys keys) => _store.View.Keys.FindAssignment(keys.Share.Span);

    /// <summary>Returns the serial number of each stored event, with the revision at which it was stored.</summary>
    public IEnumerable<(int Serial, long Revision)> ListEvents(PersistenceKeys keys)
    {
        // The keys of event records start with 'e'.
        var request = PersistenceKeys.WithPrefix(keys.Key('e')).ToRequest(limit: 0);
        var records = RangeResponse.Parser.ParseFrom(Query(Command.Encode(CommandKind.Range, request)).Payload.Span).Kvs;
        return records.SelectMany(
            stored => EventRecord.Decode(stored).Events,
            (stored, storedEvent) => (BitConverter.ToInt32(storedEvent.Payload.Bytes), stored.CreateRevision));
    }

    /// <summary>Applies a command. A journal append is first stamped with the cluster ID and the time, as a real leader would do.</summary>
    public CommandResult Propose(ReadOnlyMemory<byte> command, DateTimeOffset now) =>
        Apply(AppendBatch.NeedsStamp(command.Span) ? AppendBatch.Stamp(command, RaftId, now) : command);

    /// <summary>
    /// Runs a query and appends the response header that a server would add, which is valid because protobuf fields may come in any order.
    /// </summary>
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
