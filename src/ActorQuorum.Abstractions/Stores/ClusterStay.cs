namespace ActorQuorum.Stores;

/// <summary>The time that a client spends with one cluster. Its revisions, watches and leases mean nothing in the next cluster.</summary>
/// <param name="Settled">Completes when other clients have had the time to give up their locks in the previous cluster.</param>
/// <param name="Ended">Cancelled before the client sends a request to the next cluster.</param>
internal sealed record ClusterStay(Task Settled, CancellationToken Ended)
{
    public const string EndReason = "the cluster was restored or replaced";

    private long _seenRevision;

    public bool HasEnded => Ended.IsCancellationRequested;

    /// <summary>The timestamp at which the client detected a rollback, if this stay began for that reason.</summary>
    public long? RolledBackAt { get; init; }

    /// <summary>The highest revision that the client has received during this stay, like ZooKeeper's <c>lastZxidSeen</c>.</summary>
    public long SeenRevision => Volatile.Read(ref _seenRevision);

    public void RecordRevision(long revision)
    {
        for (var seen = SeenRevision; seen < revision; seen = SeenRevision) Interlocked.CompareExchange(ref _seenRevision, revision, seen);
    }

    /// <summary>Readers handle a compaction by reading their keys again. After other errors, they resume at their revision.</summary>
    public static CompactedException CreateError(long revision) =>
        new($"cannot continue at revision {revision}, because {EndReason}; read the keys again", compactedRevision: 1);
}
