using System.Globalization;

namespace ActorQuorum.Journals;

internal readonly record struct FoundEvent(long Offset, string PersistenceId, StoredEvent Event)
{
    /// <summary>The offset of an event that was read by its persistence id for an export.</summary>
    public const long NoOffset = -1;

    /// <summary>Where a query resumes after this event. Null if <see cref="Offset"/> says that.</summary>
    public JournalPosition? Position { get; init; }

    /// <summary>The number of the cluster that has issued <see cref="Offset"/>.</summary>
    public int Cluster { get; init; }

    public string OffsetText => Position?.ToString() ?? Offset.ToString(CultureInfo.InvariantCulture);
}
