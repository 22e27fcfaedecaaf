using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals;
using ActorQuorum.Platform;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;

namespace ActorQuorum.Tests.Journals.Fakes;

/// <summary>The state machine of one cluster at any feature level, without Raft and without a disk.</summary>
internal sealed class FakeJournalCluster(ulong raftId)
{
    private readonly KeyValueStore _store = new();
    private readonly List<Action<FakeJournalCluster>> _history = [];

    public ulong RaftId => raftId;

    public long Revision => _store.Revision;

    public int Level { get; private set; }

    /// <summary>How many further reports of a purge name an unfinished member.</summary>
    public int PurgeReports { get; set; }

    /// <summary>The leader's clock, or null for that of the test.</summary>
    public DateTimeOffset? Now { get; set; }

    public FakeJournalCluster Raise(int level)
    {
        if (level <= Level) return this;
        _history.Add(copy => copy.Raise(level));
        _store.RaiseLevel(_history.Count, level);
        Level = level;
        return this;
    }

    /// <summary>Returns a function that restores today's state with another cluster ID.</summary>
    public Func<ulong, FakeJournalCluster> SaveBackup()
    {
        var length = _history.Count;
        return id =>
        {
            var copy = new FakeJournalCluster(id);
            foreach (var step in _history[..length]) step(copy);
            copy.Apply(SkipCommand.Encode(new(Target: (long)id << 20, Fallback: 2)));
            return copy.Raise(Level);
        };
    }

    /// <summary>Returns the same cluster, for a test that tries several futures.</summary>
    public FakeJournalCluster Copy()
    {
        var copy = new FakeJournalCluster(raftId);
        foreach (var step in _history) step(copy);
        return copy;
    }

    public void Put(ByteString key, ReadOnlySpan<byte> value) =>
        Apply(Command.Encode(CommandKind.Put, new PutRequest { Key = key, Value = ByteString.CopyFrom(value) })).IsSuccess.ShouldBeTrue();

    public void Delete(KeyInterval keys) =>
        Apply(Command.Encode(CommandKind.DeleteRange, Txn.Delete(keys).RequestDeleteRange)).IsSuccess.ShouldBeTrue();

    public KeyValue? Get(ByteString key)
    {
        var request = new RangeRequest { Key = key, Revision = ShareGuard.MappedRevision };
        return RangeResponse.Parser.ParseFrom(Query(Command.Encode(CommandKind.Range, request)).Payload.Span).Kvs.FirstOrDefault();
    }

    public void SkipRevisions(int count) => Apply(SkipCommand.Encode(new(Target: Revision + count, Fallback: 2)));

    public CommandResult Propose(ReadOnlyMemory<byte> command)
    {
        Command.TryDecode(command, out var kind, out var request).ShouldBeTrue();
        // An older leader does not see the new flags of an append before it applies it.
        var needed = kind == CommandKind.Append ? FeatureLevel.Appends : CommandSet.Current.GetLevel(command);
        if (needed > Level) return Refusal.UnknownCommand.At(0);
        if (kind == CommandKind.PurgeJournal && JournalPurge.Read(request) is { Revision: > 0 })
            command = JournalPurge.AddReport(command, PurgeReports-- > 0 ? ["slow"] : []);
        var now = Now ?? Scheduler.Time.GetUtcNow();
        return Apply(AppendBatch.NeedsStamp(command.Span) ? AppendBatch.Stamp(command, raftId, now) : command);
    }

    public CommandResult Query(ReadOnlyMemory<byte> query) => _store.View.Query(query);

    public IEnumerable<KeyValue> List(KeyInterval keys) =>
        RangeResponse.Parser.ParseFrom(Query(Command.Encode(CommandKind.Range, StoreReader.Request(keys, limit: 0))).Payload.Span).Kvs;

    private CommandResult Apply(ReadOnlyMemory<byte> command)
    {
        _history.Add(copy => copy.Apply(command));
        return _store.Apply(_history.Count, command);
    }
}
