namespace ActorQuorum.Stores;

/// <summary>The time that a client spends with one cluster. Its revisions, watches and leases mean nothing in the next cluster.</summary>
/// <param name="Settled">Completes when other clients have had the time to give up their locks in the previous cluster.</param>
/// <param name="Ended">Cancelled before the client sends a request to the next cluster.</param>
internal sealed record ClusterStay(Task Settled, CancellationToken Ended)
{
    public const string EndReason = "the cluster was restored or replaced";

    public bool HasEnded => Ended.IsCancellationRequested;

    /// <summary>Readers handle a compaction by reading their keys again. After other errors, they resume at their revision.</summary>
    public static CompactedException CreateError(long revision) =>
        new($"cannot continue at revision {revision}, because {EndReason}; read the keys again", compactedRevision: 1);
}
