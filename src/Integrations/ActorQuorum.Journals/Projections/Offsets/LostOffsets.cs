using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Finds and rewinds a projection's lost offsets. A stored offset is lost if the journal rejects it with
/// <see cref="UnknownOffsetException"/>, usually because the journal was restored from a backup that predates the offset's event.
/// </summary>
/// <remarks>
/// A journal can span several clusters, so a <see cref="JournalPosition"/> holds one offset per cluster, which is zero before the first
/// event.
/// </remarks>
internal sealed class LostOffsets(JournalRouter journal)
{
    /// <summary>
    /// Returns the error for the first of the positions whose offset in <paramref name="clusterIndex"/> is lost, or null if none is.
    /// </summary>
    public async Task<UnknownOffsetException?> FindAsync(List<JournalPosition> positions, int clusterIndex, CancellationToken stop)
    {
        foreach (var offset in positions.Select(position => position.GetOffset(clusterIndex)).Where(offset => offset != 0).Distinct())
            if (await FindAsync(clusterIndex, offset, stop).AnyContext() is { } loss)
                return loss;
        return null;
    }

    /// <summary>
    /// Rewinds each of a worker's lost offsets in <paramref name="clusterIndex"/>, and stores the result. An offset that cannot be rewound
    /// is left unchanged.
    /// </summary>
    /// <remarks>
    /// An offset is rewound to the last event that survived the restore. An offset before all stored events can also belong to the
    /// source of a journal copy, so such an offset is rewound to zero only if <paramref name="isKnownRestore"/> is true.
    /// </remarks>
    public async Task RewindAsync(IWorkerOffsets offsets, int clusterIndex, bool isKnownRestore, CancellationToken stop)
    {
        List<JournalPosition> rewound = [];
        foreach (var position in offsets.Positions)
        {
            var loss = await FindAsync(clusterIndex, position.GetOffset(clusterIndex), stop).AnyContext();
            var canResume = loss is { ResumeOffset: > 0 } || (loss is { PrecedesAllEvents: true } && isKnownRestore);
            rewound.Add(canResume ? position.With(clusterIndex, loss!.ResumeOffset) : position);
        }

        await offsets.TryCommitAsync((_, _) => Task.FromResult(true), rewound, stop).AnyContext();
        await offsets.OnIdleAsync(stop).AnyContext();
    }

    /// <summary>
    /// Returns the cluster's error if the offset is lost, and otherwise null. It throws if the cluster itself must not be used, for example
    /// because it was restored and an operator has not accepted it yet.
    /// </summary>
    private async Task<UnknownOffsetException?> FindAsync(int clusterIndex, long offset, CancellationToken stop)
    {
        var cluster = journal.Topology!.Clusters[clusterIndex];
        var metadata = new JournalMetadata(cluster.Store, cluster.Keys)
        {
            CheckSliceAssignment = (found, token) => journal.VerifyAsync(cluster, found, token),
        };
        try
        {
            await metadata.RequireIssuedAsync(offset, stop).AnyContext();
            return null;
        }
        catch (UnknownOffsetException loss)
        {
            return loss;
        }
    }
}
