using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Finds and rewinds a projection's stored offsets that the journal has not issued, usually because it was restored from a backup that
/// lacks those events.
/// </summary>
internal sealed class LostOffsets(JournalRouter journal)
{
    /// <summary>Whether the offset can be rewound, either to a surviving event or to the start of the journal.</summary>
    public static bool CanResume(UnknownOffsetException loss) => loss.ResumeOffset > 0 || loss.PrecedesAllEvents;

    /// <summary>
    /// Returns the error for the first of the positions whose offset in <paramref name="cluster"/> is unknown to the journal, or null.
    /// </summary>
    public async Task<UnknownOffsetException?> FindAsync(List<JournalPosition> positions, int cluster, CancellationToken stop)
    {
        foreach (var offset in positions.Select(position => position.GetOffset(cluster)).Where(offset => offset != 0).Distinct())
            if (await FindAsync(cluster, offset, stop).AnyContext() is { } loss)
                return loss;
        return null;
    }

    /// <summary>
    /// Rewinds each offset that the restore invalidated to the last surviving event. Offsets issued by a different journal cannot be
    /// rewound, and are left unchanged.
    /// </summary>
    public async Task RewindAsync(WorkerOffsets offsets, int cluster, CancellationToken stop)
    {
        List<JournalPosition> rewound = [];
        foreach (var position in offsets.Positions)
        {
            var loss = await FindAsync(cluster, position.GetOffset(cluster), stop).AnyContext();
            rewound.Add(loss is not null && CanResume(loss) ? position.With(cluster, loss.ResumeOffset) : position);
        }

        await offsets.TryCommitAsync(new(), rewound, stop).AnyContext();
    }

    private async Task<UnknownOffsetException?> FindAsync(int cluster, long offset, CancellationToken stop)
    {
        var part = journal.Current!.Parts[cluster];
        var queries = new JournalQueries(part.NonUrgent, part.Keys, isLive: false)
        {
            CheckSliceAssignment = (found, token) => journal.VerifyAsync(part, found, token),
        };
        try
        {
            await queries.RequireIssuedAsync(offset, stop).AnyContext();
            return null;
        }
        catch (UnknownOffsetException loss)
        {
            return loss;
        }
    }
}
