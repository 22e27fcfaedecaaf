using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;
using ActorQuorum.Tests.IndexFiles;
using ActorQuorum.Tests.StateMachine;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.Journals;

/// <summary>Runs the journal's code directly on a state machine. The test sets the leader's cluster and clock.</summary>
internal sealed class JournalRig : IStoreGateway
{
    public ValueRig Disk { get; } = IndexRig.Create();

    public ulong ClusterId { get; set; } = 1;

    public DateTimeOffset Now { get; set; } = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>If false, the journal falls back to the transactions of earlier releases.</summary>
    public bool CanAppend { get; set; } = true;

    public bool KnowsStrictAppends { get; set; } = true;

    /// <summary>If false, the cluster refuses what a server of version 0.10 does.</summary>
    public bool KnowsRecords { get; set; } = true;

    /// <summary>If false, only appends can change the records of ids.</summary>
    public bool TakesChanges { get; set; } = true;

    public int LargestCommandBytes { get; set; }

    /// <summary>Runs before each read, with its encoded request.</summary>
    public Func<ReadOnlyMemory<byte>, Task> BeforeRead { get; set; } = _ => Task.CompletedTask;

    public List<ReadOnlyMemory<byte>> Log { get; } = [];

    public QuorumStore Store => new(this);

    public JournalQueries Queries => new(Store, TestEvents.Keys, isLive: false);

    public Task WriteAsync(string id, long first, int count) => TestEvents.StoreAsync(
        Store, [.. Enumerable.Range(0, count).Select(i => TestEvents.Record(id, first + i, "t", new string('e', 100)))]);

    public async Task<List<FoundEvent>> ReadAsync(long offset = 0) =>
        await Queries.ByTagAsync("t", offset).SelectMany(page => page).ToListAsync();

    public JournalRig Restore(ulong clusterId)
    {
        var copy = new JournalRig { ClusterId = clusterId, Now = Now };
        copy.Disk.Import(StateStream.Of(Disk.Store));
        return copy;
    }

    public void CompactJournals() =>
        Disk.Apply(Command.Encode(CommandKind.CompactJournals, new CompactionRequest { Revision = Disk.Store.Revision }));

    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken)
    {
        LargestCommandBytes = Math.Max(LargestCommandBytes, command.Length);
        if (!TakesChanges && command.Span[1] == (byte)CommandKind.ChangeJournal) throw new QuorumException(QuorumError.Refused, "no room");
        if (!CanAppend && Command.IsForJournal((CommandKind)command.Span[1])) return Task.FromResult(Refusal.UnknownCommand.At(0));
        if (!KnowsRecords && CommandSet.Current.GetLevel(command) >= FeatureLevel.IdRecords)
            return Task.FromResult((command.Span[1] == (byte)CommandKind.Append ? Refusal.MalformedMessage : Refusal.UnknownCommand).At(0));
        if (!KnowsStrictAppends && command.Span[1] == (byte)CommandKind.ChangeJournal) return Task.FromResult(Refusal.UnknownCommand.At(0));
        if (!KnowsStrictAppends && CommandSet.Current.GetLevel(command) > FeatureLevel.Appends)
            return Task.FromResult(Refusal.MalformedMessage.At(0));
        Log.Add(AppendBatch.NeedsStamp(command.Span) ? AppendBatch.Stamp(command, ClusterId, Now) : command);
        return Task.FromResult(Disk.Apply(Log[^1])!);
    }

    public async Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken)
    {
        await BeforeRead(query);
        return Disk.Store.View.Query(query);
    }

    public IAsyncEnumerable<StoreChanges> WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken) =>
        AsyncEnumerable.Empty<StoreChanges>();
}
