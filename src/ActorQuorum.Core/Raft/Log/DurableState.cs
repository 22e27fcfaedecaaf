using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Core.Raft.Log;

/// <summary>The state that a node loads from disk at startup.</summary>
/// <param name="State">Term, vote and identity.</param>
/// <param name="Entries">All entries after <see cref="Base"/>, without gaps.</param>
internal sealed record DurableState(HardState State, IReadOnlyList<Entry> Entries)
{
    public LogBase Base { get; init; } = new(0, 0, IsReset: false);

    /// <summary>
    /// The snapshot that the state machine was restored from. It may extend past the end of the log if the node crashed during
    /// snapshot installation.
    /// </summary>
    public SnapshotMetadata Snapshot { get; init; } = SnapshotMetadata.None;

    public long LastIndex => Base.Index + Entries.Count;

    public long LastTerm => Entries.Count > 0 ? Entries[^1].Term : Base.Term;

    /// <summary>Returns the latest configuration in the snapshot and the log; empty if there is none.</summary>
    public Membership LatestMembership() => Snapshot.After([.. Entries.Where(entry => entry.Index > Snapshot.Index)]).Membership;

    public static DurableState Empty { get; } = new(HardState.Initial, []);
}
