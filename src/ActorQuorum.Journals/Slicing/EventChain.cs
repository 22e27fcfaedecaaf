using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Slicing;

/// <summary>The events of an id that one cluster has, between two inclusive bounds.</summary>
internal readonly record struct Stretch(JournalPart Part, IdRecord Record, long First, long Last);

/// <summary>The clusters that have some events of an id. Each record names the previous cluster, and what that one must have.</summary>
/// <param name="Stretches">The clusters, oldest first. They end at the first one that has lost events.</param>
/// <param name="LostTo">The last event that is lost, or zero.</param>
/// <param name="Problem">Why the events do not give a true state, or null.</param>
internal sealed record EventChain(List<Stretch> Stretches, long LostTo = 0, QuorumException? Problem = null)
{
    /// <summary>
    /// A former cluster's record with a delete that the next cluster does not know yet. That is normal during a move, and a problem
    /// only for a reader that lacks the snapshot.
    /// </summary>
    public IdRecord? UnmovedRecord { get; init; }

    public bool HasLoss => Problem is not null && UnmovedRecord is null;

    /// <summary>Asks an earlier cluster only if it has some of the wanted events.</summary>
    public static async Task<EventChain> FindAsync(
        JournalRouter router, IdPlace place, long from, long to, bool isUrgent, CancellationToken cancellationToken)
    {
        var (view, part, id, record) = place;
        var formers = new Queue<JournalPart>(view.GetChain(id).SkipWhile(next => next != place.Part).Skip(1));
        var chain = new EventChain([]);
        var knownDeletedTo = from - 1;
        while (from <= to)
        {
            knownDeletedTo = Math.Max(knownDeletedTo, record.DeletedTo);
            var hasArrived = record.Earlier is not null;
            var earlier = record.Earlier ?? (formers.Count > 0 ? await ReadListedAsync().AnyContext() : null);
            var earlierHead = earlier?.Head ?? 0;
            if (earlierHead < to) chain.Stretches.Insert(0, new(part, record, Math.Max(from, earlierHead + 1), to));
            to = Math.Min(to, earlierHead);
            if (from > to || earlier!.Cluster == EarlierEvents.Nowhere) break;
            var asked = await FollowAsync(earlier).AnyContext();
            if (!earlier.AreIn(record))
            {
                // A cluster that is only behind still has the first events.
                var isBehind = record.Head < earlier.Head && (earlier with { Head = record.Head, Writer = 0 }).AreIn(record);
                var hole = ClusterErrors.Hole(asked, isBehind ? Math.Max(from, record.Head + 1) : from, to);
                if (!chain.HasLoss) chain = new(chain.Stretches, Math.Max(chain.LostTo, to), hole);
                if (!isBehind || record.Head == 0) break;
            }
            else if (record.NeedsSnapshot && record.DeletedTo > knownDeletedTo && !chain.HasLoss)
            {
                // Each later cluster that has owned the id could have had the replacement.
                var suspects = view.GetChain(id).TakeWhile(next => next != part);
                var problem = hasArrived
                    ? ClusterErrors.LostReplacement(suspects, part)
                    : RecordErrors.MissingSnapshot(record.DeletedTo, place.View.GetOwner(place.Id).Name);
                chain = new(chain.Stretches, record.DeletedTo, problem) { UnmovedRecord = hasArrived ? null : record };
            }
        }

        return chain;

        async Task<EarlierEvents?> ReadListedAsync()
        {
            var reads = await ConfirmedReads.OpenAsync(router, view, part, isUrgent, cancellationToken).AnyContext();
            var (listed, _) = await reads.Reader.GetAsync(part.Keys.Id(id), cancellationToken).AnyContext();

            // The head and the entry in the list are created and erased together.
            if (record.Head > 0 && listed is null) throw RecordErrors.Changed();
            return new(EarlierEvents.Anywhere, Head.DecodeEarlier(listed));
        }

        async Task<List<JournalPart>> FollowAsync(EarlierEvents earlier)
        {
            List<JournalPart> asked = [];
            record = IdRecord.None;
            while (record is { Head: 0, IsErasing: false } && formers.TryDequeue(out var former))
            {
                if (earlier.Cluster != EarlierEvents.Anywhere && earlier.Cluster != view.Parts.IndexOf(former)) continue;
                part = former;
                asked.Add(part);
                var reads = await ConfirmedReads.OpenAsync(router, view, part, isUrgent, cancellationToken).AnyContext();
                record = await reads.ReadRecordAsync(id, cancellationToken).AnyContext();
            }

            return asked.Count > 0 ? asked : [part];
        }
    }
}
