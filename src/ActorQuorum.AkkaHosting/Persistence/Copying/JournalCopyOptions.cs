using System.Collections.ObjectModel;

namespace ActorQuorum.AkkaHosting;

/// <summary>The plugin ids of one side of a <see cref="JournalCopy"/>.</summary>
/// <param name="Journal">The journal, such as <c>akka.persistence.journal.sql</c>.</param>
/// <param name="SnapshotStore">The snapshot store. Null for a source without snapshots.</param>
/// <param name="ReadJournal">The read journal. Without one, a source gives no tags, and no order between persistence ids.</param>
public sealed record PersistencePlugins(string Journal, string? SnapshotStore, string? ReadJournal)
{
    /// <summary>Returns the ids of an instance of the quorum's plugins.</summary>
    /// <param name="options">The instance, or null for the default one.</param>
    /// <returns>The ids.</returns>
    public static PersistencePlugins Quorum(QuorumPersistenceOptions? options = null) =>
        new((options ??= new()).JournalPluginId, options.SnapshotPluginId, options.ReadJournalPluginId);
}

/// <summary>Names an event or a snapshot.</summary>
/// <param name="PersistenceId">The persistence id.</param>
/// <param name="SequenceNr">The sequence number.</param>
/// <param name="IsSnapshot">Whether it is a snapshot.</param>
public sealed record JournalItem(string PersistenceId, long SequenceNr, bool IsSnapshot = false)
{
    /// <summary>Returns a text such as <c>event 7 of 'alice'</c>.</summary>
    /// <returns>The text.</returns>
    public override string ToString() => $"{(IsSnapshot ? "snapshot" : "event")} {SequenceNr} of '{PersistenceId}'";
}

/// <summary>The settings of a <see cref="JournalCopy"/>.</summary>
public sealed class JournalCopyOptions
{
    /// <summary>The source.</summary>
    public required PersistencePlugins From { get; init; }

    /// <summary>The target.</summary>
    public required PersistencePlugins To { get; init; }

    /// <summary>
    /// The ids to copy besides those that the source lists. Unless the source is a quorum, this must be set, if only to an empty list:
    /// most journals do not list an id that has only snapshots, or whose events are all deleted.
    /// </summary>
    public IEnumerable<string>? PersistenceIds { get; init; }

    /// <summary>The events and snapshots to leave out, for example because they are damaged or too large.</summary>
    public IEnumerable<JournalItem>? Skip { get; init; }

    /// <summary>
    /// Whether to deserialize each payload and serialize it again, for a target that does not take its bytes. The objects on both
    /// sides must have the same fields. Whatever the source's serializer drops while it reads is lost without an error.
    /// </summary>
    public bool CopiesObjects { get; init; }

    /// <summary>Gets the counts about once a second, and at the end. By default, they go to the actor system's log.</summary>
    public IProgress<JournalCopyProgress>? Progress { get; init; }
}

/// <summary>The counts of one run of a <see cref="JournalCopy"/>.</summary>
public sealed record JournalCopyProgress
{
    /// <summary>The persistence ids of the source.</summary>
    public long PersistenceIds { get; init; }

    /// <summary>The events that this run has written.</summary>
    public long CopiedEvents { get; init; }

    /// <summary>The snapshots that this run has written.</summary>
    public long CopiedSnapshots { get; init; }

    /// <summary>The persistence ids that are complete, and equal on both sides.</summary>
    public long VerifiedIds { get; init; }

    /// <summary>The events that are equal on both sides.</summary>
    public long VerifiedEvents { get; init; }

    /// <summary>The verified events that have tags. It stays zero if the source's read journal does not report tags.</summary>
    public long TaggedEvents { get; init; }

    /// <summary>The events and snapshots whose timestamps the target has replaced or rounded. The quorum never does.</summary>
    public long ChangedTimestamps { get; init; }

    /// <summary>The items of <see cref="JournalCopyOptions.Skip"/> that the source has, and the target therefore lacks.</summary>
    public IReadOnlyList<JournalItem> Skipped
    {
        get;
        init => field = new ItemList(value);
    } = ItemList.None;

    /// <summary>
    /// The ids with deleted events that no copied snapshot replaces. Their actors recover only a part of their state. If the source's
    /// actors do not, check <see cref="PersistencePlugins.SnapshotStore"/> and <see cref="JournalCopyOptions.Skip"/>.
    /// </summary>
    public long IncompleteIds { get; init; }

    /// <summary>Lets the record compare and show its items.</summary>
    private sealed class ItemList(IEnumerable<JournalItem> items) : ReadOnlyCollection<JournalItem>([.. items])
    {
        public static ItemList None { get; } = new([]);

        public override bool Equals(object? other) => other is ItemList list && this.SequenceEqual(list);

        public override int GetHashCode() => Count;

        public override string ToString() => $"[{string.Join(", ", this)}]";
    }
}
