using System.Globalization;

namespace ActorQuorum.Journals;

/// <summary>An event that a journal query returns, with its persistence ID and the offset at which the query can resume.</summary>
internal readonly record struct FoundEvent(long Offset, string PersistenceId, StoredEvent Event)
{
    /// <summary>The offset of an event that an export has read by its persistence ID, and therefore without an index offset.</summary>
    public const long NoOffset = -1;

    /// <summary>
    /// Where a query of a journal on several clusters resumes after this event. Null if <see cref="Offset"/> alone is sufficient.
    /// </summary>
    public JournalPosition? Position { get; init; }

    /// <summary>The number of the cluster that issued <see cref="Offset"/>.</summary>
    public int ClusterIndex { get; init; }

    /// <summary>Whether this is no event, but the notice that the persistence ID was erased. Only projections receive notices.</summary>
    public bool IsErasureNotice { get; init; }

    public string OffsetText => Position?.ToString() ?? Offset.ToString(CultureInfo.InvariantCulture);

    /// <summary>Whether a query for a tag, or for all events if it is null, returns this. A corrupt event may have had any tag.</summary>
    public bool HasTag(string? tag) => tag is null || IsErasureNotice || Event.Tags.Contains(tag) || Event.Corruption is not null;
}
