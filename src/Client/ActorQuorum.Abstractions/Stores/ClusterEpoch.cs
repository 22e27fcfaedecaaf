namespace ActorQuorum.Stores;

/// <summary>
/// The period during which a client uses one cluster. It ends when the cluster is restored from a backup or replaced, because revisions,
/// watches and leases from before are then invalid. Leases, paged reads and local copies use it to detect that change.
/// </summary>
/// <param name="Settled">
/// Completes when other clients have had enough time to stop using the locks that they held in the previous cluster.
/// </param>
/// <param name="Ended">Cancelled before the client sends a request to the next cluster.</param>
internal sealed record ClusterEpoch(Task Settled, CancellationToken Ended)
{
    public const string EndReason = "the cluster was restored or replaced";

    private long _seenRevision;

    public bool HasEnded => Ended.IsCancellationRequested;

    /// <summary>
    /// If this epoch began because the cluster had lost writes that the client had already seen, the timestamp at which the client noticed.
    /// Otherwise null.
    /// </summary>
    public long? RolledBackAt { get; init; }

    /// <summary>The highest revision that the client has received during this epoch, like ZooKeeper's <c>lastZxidSeen</c>.</summary>
    public long SeenRevision => Volatile.Read(ref _seenRevision);

    public void RecordRevision(long revision)
    {
        for (var seen = SeenRevision; seen < revision; seen = SeenRevision) Interlocked.CompareExchange(ref _seenRevision, revision, seen);
    }

    /// <summary>
    /// Creates the error for a read or watch that the cluster change has interrupted. It is a <see cref="CompactedException"/>, because
    /// callers handle that by reading their keys again, whereas after other errors they resume at their old revision.
    /// </summary>
    public static CompactedException CreateError(long revision) =>
        new($"cannot continue at revision {revision}, because {EndReason}; read the keys again", compactedRevision: 1);
}
