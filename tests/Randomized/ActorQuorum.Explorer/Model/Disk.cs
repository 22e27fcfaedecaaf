using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Copies;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Explorer.Model;

/// <summary>Where a data directory comes from. A copy becomes the original again once its member has caught up.</summary>
internal enum Origin
{
    Original,

    /// <summary>A copy of the directory's latest state.</summary>
    Moved,

    /// <summary>A moved directory that the operator has confirmed.</summary>
    Confirmed,

    /// <summary>A copy of an earlier state.</summary>
    Restored,
}

/// <summary>The durable content of a data directory.</summary>
internal sealed record Disk(ulong Incarnation, bool IsJoining)
{
    public HardState State { get; init; } = HardState.Initial;

    public LogBase Base { get; init; } = new(0, 0, IsReset: false);

    public ImmutableArray<Entry> Entries { get; init; } = [];

    /// <summary>A snapshot needs no content, because the checks ensure that it covers only committed entries.</summary>
    public SnapshotMetadata Snapshot { get; init; } = SnapshotMetadata.None;

    public Origin Origin { get; init; }

    public HistoryBranch? Branch { get; init; }

    public long LastIndex => Base.Index + Entries.Length;

    public Entry this[long index] => Entries[(int)(index - Base.Index - 1)];

    public bool Contains(long index, long term) =>
        index <= Snapshot.Index || (index <= LastIndex && this[index].Term == term);

    public DurableState Load() => new(State, Entries) { Base = Base, Snapshot = Snapshot };

    public Disk Write(PersistRequest request)
    {
        var logBase = request.Base ?? Base;
        var entries = request.Base is { IsReset: true } ? [] : Entries[(int)(logBase.Index - Base.Index)..];
        if (request.TruncateFrom > 0) entries = entries.RemoveAll(entry => entry.Index >= request.TruncateFrom);
        return this with { State = request.State ?? State, Base = logBase, Entries = entries.AddRange(request.Entries) };
    }
}
