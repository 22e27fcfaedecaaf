namespace ActorQuorum.Configuration;

/// <summary>Settings for the automatic compaction of old revisions (<c>compaction</c>).</summary>
public sealed record CompactionOptions
{
    /// <summary>
    /// How long a superseded revision is kept before it is compacted (<c>compaction.max-age</c>). Null means no limit.
    /// </summary>
    public TimeSpan? MaxAge { get; init; } = TimeSpan.FromHours(1);

    /// <summary>
    /// The number of revisions to keep (<c>compaction.max-revisions</c>). Older revisions are compacted. Null means no limit.
    /// </summary>
    public int? MaxRevisions { get; init; }

    /// <summary>How long superseded versions of the Akka.Persistence journals' keys are kept before they are compacted.</summary>
    internal TimeSpan JournalAge { get; init; } = TimeSpan.FromSeconds(10);
}
