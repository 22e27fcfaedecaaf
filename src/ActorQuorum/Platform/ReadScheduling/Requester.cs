namespace ActorQuorum.Platform.ReadScheduling;

/// <summary>
/// The client on whose behalf a read runs. <see cref="ReadScheduler"/> uses it to share the reader threads fairly among connections, and
/// records here how long the client's reads waited and ran.
/// </summary>
internal abstract class Requester
{
    /// <summary>
    /// The key for fair scheduling: requesters with equal connections share one queue. Null stands for the application that embeds the
    /// node.
    /// </summary>
    public abstract object? Connection { get; }

    /// <summary>The total time that the reads have waited for a thread.</summary>
    public TimeSpan QueueTime { get; set; }

    /// <summary>The total time that the reads have run on their threads.</summary>
    public TimeSpan RunTime { get; set; }
}
