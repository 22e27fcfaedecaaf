using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using TimePassed = ActorQuorum.Core.Raft.Messages.Tick;

namespace ActorQuorum.Core.Tests.Harness;

/// <summary>One core with a simulated disk. Disk writes complete only when the test says so.</summary>
internal sealed class CoreNode
{
    private readonly CoreCluster _cluster;
    private readonly Queue<PersistRequest> _disk = new();
    private SnapshotTransfer? _incomingTransfer;
    private long _lastApplyIndex;

    public CoreNode(CoreCluster cluster, RaftOptions options, DurableState durable, IReadOnlyList<Entry> content)
    {
        _cluster = cluster;
        Options = options;
        State = durable.State;
        Entries = [.. durable.Entries];
        Base = durable.Base;
        Snapshot = durable.Snapshot;
        Applied = [.. content];
        Core = new(options, durable, cluster.Now);
    }

    public CoreCluster Cluster => _cluster;

    public RaftOptions Options { get; }

    public RaftCore Core { get; }

    public MemberId Id => Core.Self;

    public Role Role => Core.Role;

    public long Term => Core.Term;

    public long CommitIndex => Core.CommitIndex;

    /// <summary>Whether the process is running. A stopped node gets no messages and no ticks.</summary>
    public bool IsUp { get; set; } = true;

    public HardState State { get; private set; }

    public List<Entry> Entries { get; }

    public LogBase Base { get; private set; }

    /// <summary>The snapshot on the disk. In these tests, it contains all applied entries up to its index.</summary>
    public SnapshotMetadata Snapshot { get; private set; }

    public SnapshotTransfer? Installing { get; private set; }

    public long DurableIndex => Base.Index + Entries.Count;

    public IReadOnlyCollection<PersistRequest> Disk => _disk;

    /// <summary>Whether applied entries are reported back to the core immediately.</summary>
    public bool AppliesImmediately { get; set; } = true;

    /// <summary>All applied entries in order, including those that a snapshot replaced.</summary>
    public List<Entry> Applied { get; private set; }

    public List<Accepted> Accepted { get; } = [];

    public List<long> Refused { get; } = [];

    public List<ReadReady> Reads { get; } = [];

    /// <summary>The entries that the core has asked the disk for. <see cref="AnswerReads"/> supplies them.</summary>
    public List<LogRead> LogReads { get; } = [];

    public List<RoleChange> RoleChanges { get; } = [];

    public List<ChangeDone> ChangesDone { get; } = [];

    public List<ChangeRefused> ChangesRefused { get; } = [];

    public List<ConfigurationInUse> Configurations { get; } = [];

    /// <summary>The members for which the core has requested a snapshot, in order.</summary>
    public List<MemberId> Transfers { get; } = [];

    public long[] LogTerms => [.. LogEntries.Select(e => e.Term)];

    /// <summary>The entries in the core's in-memory log that have not been compacted.</summary>
    public IEnumerable<Entry> LogEntries
    {
        get
        {
            for (var index = Core.Log.FirstIndex; index <= Core.Log.LastIndex; index++) yield return Core.Log[index];
        }
    }

    public void Turn(params RaftInput[] inputs)
    {
        foreach (var input in inputs) Core.Step(_cluster.Now, input);
        var effects = Core.EndTurn();
        _cluster.Send(this, effects.Messages);
        if (effects.Persist is { } persist) _disk.Enqueue(persist);
        Accepted.AddRange(effects.Accepted);
        Refused.AddRange(effects.Refused.Select(r => r.RequestId));
        Reads.AddRange(effects.Reads);
        LogReads.AddRange(effects.LogReads);
        RoleChanges.AddRange(effects.RoleChanges);
        ChangesDone.AddRange(effects.ChangesDone);
        ChangesRefused.AddRange(effects.ChangesRefused);
        if (effects.Configuration is { } configuration) Configurations.Add(configuration);
        Transfers.AddRange(effects.SnapshotRequests);
        foreach (var to in effects.SnapshotRequests)
            _cluster.Transfers.Add(new(this, to, Term, Snapshot, [.. Applied.Take((int)Snapshot.Index)]));
        if (effects.InstallSnapshot is { } metadata) Installing = _incomingTransfer! with { Metadata = metadata };
        Applied.AddRange(effects.Apply);
        if (!effects.Apply.IsEmpty) _lastApplyIndex = effects.Apply[^1].Index;
        Core.BeginTurn();
        _cluster.TurnEnded(this);
        if (AppliesImmediately && _lastApplyIndex > Core.AppliedIndex) Turn(new Applied(_lastApplyIndex));
    }

    public override string ToString() =>
        $"{Id} {Role}{(IsUp ? "" : " down")}{(Core.CanVote ? "" : " unproven")} incarnation={Options.Incarnation} "
        + $"term={Term} vote={Core.Vote} leader={Core.Leader} commit={CommitIndex} applied={Core.AppliedIndex} "
        + $"base={Core.Log.BaseIndex} last={Core.Log.LastIndex}:{Core.Log.LastTerm} members=("
        + string.Join(' ', Core.Membership.Members.Select(m =>
            $"{m.Id}{(m.IsVoter ? "" : "-")}{(m.IsOutgoing ? "+" : "")}{(m.IsPending ? "?" : "")}={m.Incarnation}"))
        + ")";

    public void Tick() => Turn(TimePassed.Instance);

    public void Receive(params RaftMessage[] messages) => Turn([.. messages.Select(m => new Received(m))]);

    public void Propose(params long[] requestIds) => Turn([.. requestIds.Select(id => new Propose(id, Logs.Payload(id)))]);

    public void Read(params long[] requestIds) => Turn([.. requestIds.Select(id => new Read(id))]);

    public void Change(long requestId, MembershipChange change) => Turn(new ChangeMembers(requestId, change));

    /// <summary>Takes a durable snapshot of the applied entries, and notifies the core.</summary>
    public void TakeSnapshot()
    {
        Snapshot = SnapshotMetadata.None.After([.. Applied]);
        Turn(new SnapshotTaken(Snapshot.Index));
    }

    public void Receive(SnapshotTransfer transfer)
    {
        _incomingTransfer = transfer;
        Turn(new SnapshotArrived(transfer.From.Id, transfer.Term, transfer.Metadata));
    }

    /// <summary>Finishes the installation of the received snapshot.</summary>
    public void Install()
    {
        var installed = Installing!;
        Installing = null;
        Snapshot = installed.Metadata;
        Applied = [.. installed.Content];
        _lastApplyIndex = Snapshot.Index;
        _cluster.OnInstalled?.Invoke(this);
        Turn(new SnapshotInstalled(installed.Metadata));
    }

    /// <summary>The term of the durable entry at an index, or -1 if it is unknown.</summary>
    public long DurableTermAt(long index) =>
        index == Base.Index ? Base.Term : index > Base.Index && index <= DurableIndex ? Entries[(int)(index - Base.Index - 1)].Term : -1;

    /// <summary>Completes the oldest disk write, sends the messages that waited for it, and notifies the core.</summary>
    public Persisted SyncOne()
    {
        var done = WriteOne();
        Turn(done);
        return done;
    }

    /// <summary>Completes the oldest disk write and sends the messages that waited for it. The core is not notified yet.</summary>
    public Persisted WriteOne()
    {
        var persist = _disk.Dequeue();
        if (persist.State is { } state) State = state;
        if (persist.Base is { } newBase)
        {
            if (newBase.IsReset) Entries.Clear();
            else Entries.RemoveRange(0, (int)(newBase.Index - Base.Index));
            Base = newBase;
        }

        if (persist.TruncateFrom > 0) Entries.RemoveAll(e => e.Index >= persist.TruncateFrom);
        foreach (var entry in persist.Entries)
        {
            entry.Index.ShouldBe(DurableIndex + 1, "persisted entries must be contiguous");
            Entries.Add(entry);
        }

        DurableIndex.ShouldBe(persist.LastIndex, "a batch must report the last index of the resulting log");
        _cluster.Send(this, persist.OnceDurable);
        return new(persist.LastIndex, persist.Generation, persist.Sequence);
    }

    public void AnswerReads()
    {
        RaftInput[] answers =
            [.. LogReads.Select(r => new EntriesRead(r.Reader, [.. Entries.Where(e => e.Index >= r.From && e.Index <= r.Last)]))];
        LogReads.Clear();
        Turn(answers);
    }

    public void Sync()
    {
        while (_disk.Count > 0) SyncOne();
    }

    /// <summary>The state that a restarted process would read from the disk.</summary>
    public DurableState Durable => new(State, [.. Entries]) { Base = Base, Snapshot = Snapshot };

    /// <summary>Restarts the process with the durable state.</summary>
    public CoreNode Restart(bool isCopy = false) => _cluster.Replace(
        this, Durable, Options.Incarnation, [.. Applied.Take((int)Snapshot.Index)], Options.IsJoining, isCopy);

    /// <summary>Restarts the process from its durable state as a single-node cluster.</summary>
    public CoreNode MakeSolo() => _cluster.Replace(
        this, ClusterOfOne.Create(Durable, new(Id, Options.Incarnation + 1), new($"n{Id.Value}", "", "")), Options.Incarnation + 1,
        [.. Applied.Take((int)Snapshot.Index)]);

    /// <summary>Restarts the process with a new, empty disk.</summary>
    public CoreNode Wipe() => _cluster.Replace(this, DurableState.Empty, Options.Incarnation + 1);

    /// <summary>
    /// Restarts the process with an empty disk, as <c>reset</c> does. The node waits to rejoin instead of bootstrapping a cluster.
    /// </summary>
    public CoreNode Reset() => _cluster.Replace(this, DurableState.Empty, Options.Incarnation + 1, isJoining: true);
}

internal sealed record SnapshotTransfer(CoreNode From, MemberId To, long Term, SnapshotMetadata Metadata, IReadOnlyList<Entry> Content);
