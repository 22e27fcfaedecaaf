using System.Collections.ObjectModel;

namespace ActorQuorum.AkkaHosting;

/// <summary>The plugin IDs of one side of a <see cref="JournalCopy"/>.</summary>
/// <param name="Journal">The journal, such as <c>akka.persistence.journal.sql</c>.</param>
/// <param name="SnapshotStore">The snapshot store. Null for a source without snapshots.</param>
/// <param name="ReadJournal">The read journal. Without one, the source's tags and its order across persistence IDs are lost.</param>
public sealed record PersistencePlugins(string Journal, string? SnapshotStore, string? ReadJournal)
{
    /// <summary>Returns the IDs of an instance of ActorQuorum's plugins.</summary>
    /// <param name="options">The instance, or null for the default one.</param>
    /// <returns>The plugin IDs.</returns>
    public static PersistencePlugins Quorum(QuorumPersistenceOptions? options = null) =>
        new((options ??= new()).JournalPluginId, options.SnapshotPluginId, options.ReadJournalPluginId);
}

/// <summary>Identifies an event or a snapshot.</summary>
/// <param name="PersistenceId">The persistence ID.</param>
/// <param name="SequenceNr">The sequence number.</param>
/// <param name="IsSnapshot">Whether it is a snapshot.</param>
public sealed record JournalItem(string PersistenceId, long SequenceNr, bool IsSnapshot = false)
{
    /// <summary>Returns a text such as <c>event 7 of 'alice'</c>.</summary>
    /// <returns>The text.</returns>
    public override string ToString() => $"{(IsSnapshot ? "snapshot" : "event")} {SequenceNr} of '{PersistenceId}'";
}

/// <summary>The data that a <see cref="JournalCopy"/> may leave behind without failing.</summary>
[Flags]
public enum JournalCopyLosses
{
    /// <summary>The copy fails instead of losing anything.</summary>
    None = 0,

    /// <summary>The tags of a source whose read journal is missing or does not report them. Also set this if you use no tags.</summary>
    Tags = 1,

    /// <summary>Deleted events that no copied snapshot replaces. See <see cref="JournalCopyProgress.IncompleteIds"/>.</summary>
    DeletedEvents = 2,
}

/// <summary>The settings of a <see cref="JournalCopy"/>.</summary>
public sealed class JournalCopyOptions
{
    /// <summary>The source.</summary>
    public required PersistencePlugins From { get; init; }

    /// <summary>The target.</summary>
    public required PersistencePlugins To { get; init; }

    /// <summary>
    /// The persistence IDs to copy in addition to those that the source lists. Unless the source is ActorQuorum, this must be set, if only
    /// to an empty list, because most journals do not list an ID that has only snapshots, or whose events are all deleted.
    /// </summary>
    public IEnumerable<string>? PersistenceIds { get; init; }

    /// <summary>The events and snapshots to skip, for example because they are corrupt or too large.</summary>
    public IEnumerable<JournalItem>? Skip { get; init; }

    /// <summary>The losses that do not fail the copy. By default, there are none.</summary>
    public JournalCopyLosses AcceptedLosses { get; init; }

    /// <summary>The choice for the projections that have already read an ActorQuorum target. By default, the copy fails.</summary>
    public ProjectionsOnImport Projections { get; init; }

    /// <summary>
    /// Whether to deserialize each payload and serialize it again, for a target that cannot store raw bytes. The objects on both sides must
    /// have the same fields. Any data that the source's serializer ignores while it deserializes is lost without an error.
    /// </summary>
    public bool CopiesObjects { get; init; }

    /// <summary>Receives the counts about once a second, and at the end. By default, they are written to the actor system's log.</summary>
    public IProgress<JournalCopyProgress>? Progress { get; init; }
}

/// <summary>The counts of one run of a <see cref="JournalCopy"/>.</summary>
public sealed record JournalCopyProgress
{
    /// <summary>The number of persistence IDs in the source.</summary>
    public long PersistenceIds { get; init; }

    /// <summary>The number of events that this run has written.</summary>
    public long CopiedEvents { get; init; }

    /// <summary>The number of snapshots that this run has written.</summary>
    public long CopiedSnapshots { get; init; }

    /// <summary>The number of persistence IDs that are complete and equal on both sides.</summary>
    public long VerifiedIds { get; init; }

    /// <summary>The number of events that are equal on both sides.</summary>
    public long VerifiedEvents { get; init; }

    /// <summary>The number of verified events that have tags.</summary>
    public long TaggedEvents { get; init; }

    /// <summary>The number of events and snapshots whose timestamps the target replaced or rounded. ActorQuorum never does.</summary>
    public long ChangedTimestamps { get; init; }

    /// <summary>The items of <see cref="JournalCopyOptions.Skip"/> that the source has, and the target therefore lacks.</summary>
    public IReadOnlyList<JournalItem> Skipped
    {
        get;
        init => field = new ItemList(value);
    } = ItemList.None;

    /// <summary>
    /// The number of persistence IDs with deleted events that no copied snapshot replaces, whose actors recover only part of their state.
    /// They fail the copy, unless <see cref="JournalCopyOptions.AcceptedLosses"/> or <see cref="JournalCopyOptions.Skip"/> allows them.
    /// </summary>
    public long IncompleteIds { get; init; }

    /// <summary>A list with value equality and a readable <c>ToString</c>, for the record's generated members.</summary>
    private sealed class ItemList(IEnumerable<JournalItem> items) : ReadOnlyCollection<JournalItem>([.. items])
    {
        public static ItemList None { get; } = new([]);

        public override bool Equals(object? other) => other is ItemList list && this.SequenceEqual(list);

        public override int GetHashCode() => Count;

        public override string ToString() => $"[{string.Join(", ", this)}]";
    }
}
