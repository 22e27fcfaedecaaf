using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>Deals with stored offsets that the journal does not know, because it was restored without them.</summary>
internal sealed class LostOffsets(JournalRouter journal)
{
    public static bool CanResume(UnknownOffsetException loss) => loss.ResumeOffset > 0 || loss.PrecedesAllEvents;

    /// <summary>Returns the first loss among some positions, or null.</summary>
    public async Task<UnknownOffsetException?> FindAsync(List<JournalPosition> positions, int cluster, CancellationToken stop)
    {
        foreach (var offset in positions.Select(position => position.GetOffset(cluster)).Where(offset => offset != 0).Distinct())
            if (await FindAsync(cluster, offset, stop).AnyContext() is { } loss)
                return loss;
        return null;
    }

    /// <summary>Moves each lost offset to the last event that the restore has kept. One of another journal stays.</summary>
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
        var queries = new JournalQueries(part.Other, part.Keys, isLive: false)
        {
            CheckShare = (found, token) => journal.VerifyAsync(part, found, token),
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
