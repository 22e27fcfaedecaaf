using System.Data.Common;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// The offsets of one worker in the read model's SQL database, where they commit together with the handler's writes, as in Akka
/// Projection's JDBC module. That makes delivery exactly once.
/// </summary>
/// <remarks>
/// Only the rows count. The worker copies its positions to its <see cref="WorkerOffsets"/> afterwards, because the journal's
/// retention, erasures and <c>aq</c> cannot reach the database. The copy is therefore ahead only after a restore of the database,
/// or if a worker without the database has run:
/// <list type="number">
/// <item>A new worker claims the copy, and then the rows.</item>
/// <item>If the rows are behind the copy, it fails unless they were restored (see <see cref="CopiedOffsets"/>) and the journal has
/// dropped nothing after them.</item>
/// <item>It sets the copy to the rows, and continues from them.</item>
/// </list>
/// An idle worker also compares its rows now and then, because it has no commit that would reveal a restore.
/// </remarks>
internal sealed class DatabaseOffsets(OffsetTable table, WorkerOffsets copy, CopiedOffsets record, List<OffsetRow> claimed)
    : IWorkerOffsets
{
    public static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(5);

    /// <summary>How far the copy may lag while the worker is busy. Copying each batch would add a replicated write to it.</summary>
    private static readonly TimeSpan s_copyPeriod = TimeSpan.FromMilliseconds(100);

    private readonly long _owner = claimed[0].Owner;
    private List<JournalPosition>? _copied;
    private MonotonicTimestamp _copiedAt;
    private MonotonicTimestamp _checkedAt = MonotonicTimestamp.Now;

    public List<JournalPosition> Positions { get; private set; } = claimed.ConvertAll(row => row.Position);

    /// <summary>Claims the rows for the slices of <paramref name="copy"/>.</summary>
    /// <param name="projection">The projection.</param>
    /// <param name="offsetPrefix">The prefix of the copy's keys.</param>
    /// <param name="copy">The offsets in the key-value store, which the worker has just claimed.</param>
    /// <param name="isAccepted">Whether an operator has accepted the read model as it is, for all slices.</param>
    /// <param name="stop">Cancels the claim.</param>
    /// <exception cref="QuorumException">The read model cannot be brought up to date, so an operator must decide.</exception>
    public static async Task<DatabaseOffsets> ClaimAsync(
        ProjectionSettings projection, string offsetPrefix, WorkerOffsets copy, bool isAccepted, CancellationToken stop)
    {
        var table = new OffsetTable(projection);
        var rows = await table.ReadAsync(stop).AnyContext();

        // The read model may be empty, or it may have been written without the table so far.
        if (rows.Count == 0 && copy.HasAnyProgress && !isAccepted)
            throw new QuorumException(QuorumError.Refused, projection.Advice.NoDatabaseOffset);
        var slices = copy.Positions.Start.Slices;
        var own = await ClaimRowsAsync(table, rows, slices, isAccepted ? copy.Positions : [JournalPosition.Start], stop).AnyContext();
        var record = new CopiedOffsets(projection.Store, offsetPrefix);
        var offsets = new DatabaseOffsets(table, copy, record, own);
        var rewound = FindRewound(offsets.Positions, copy.Positions);
        if (rewound.Count > 0 && !await record.CoverAsync(copy.Positions, stop).AnyContext())
        {
            if (!isAccepted) throw new QuorumException(QuorumError.Refused, projection.Advice.NoDatabaseOffset);
            offsets.Positions = offsets.Positions.RaiseTo(copy.Positions).Merge();
            await table.TryReplaceAsync(own, offsets.ToRows(offsets.Positions), work: null, stop).AnyContext();
        }
        else if (rewound.Count > 0)
        {
            if (!isAccepted && await HasDroppedAsync(projection, rewound, stop).AnyContext())
                throw new QuorumException(QuorumError.Refused, projection.Advice.DatabaseTooOld);
            await new ReplayMark(projection.Store, offsetPrefix).RaiseAsync(copy.Positions, stop).AnyContext();
        }

        await offsets.CopyAsync(stop).AnyContext();
        if (rewound.Count > 0 && !isAccepted) await RetainAgainAsync(projection, rewound, stop).AnyContext();
        return offsets;
    }

    /// <summary>Sets one position for all slices, unless <paramref name="isStillRequested"/> returns false.</summary>
    /// <remarks>
    /// The operator's request is checked after the rows are read, so a replica that was paused cannot rewind the workers that have started
    /// since.
    /// </remarks>
    public static async Task ReplaceAsync(
        ProjectionSettings projection, string offsetPrefix, JournalPosition target, Func<Task<bool>> isStillRequested,
        CancellationToken stop)
    {
        var table = new OffsetTable(projection);
        var rows = await table.ReadAsync(stop).AnyContext();
        if (!await isStillRequested().AnyContext()) return;
        await table.TryReplaceAsync(rows, [new(target, Owner: 0)], work: null, stop).AnyContext();
        await new CopiedOffsets(projection.Store, offsetPrefix).ClearAsync(stop).AnyContext();
    }

    public async Task<bool> TryCommitAsync(
        Func<StoreTransaction, DbTransaction?, Task<bool>> work, List<JournalPosition> positions, CancellationToken cancellationToken)
    {
        // Copy before the batch, so that a failure of the copy is never mistaken for a failure of a committed batch.
        if (_copiedAt.Elapsed >= s_copyPeriod) await CopyAsync(cancellationToken).AnyContext();
        positions = positions.Merge();
        var commit = table.TryReplaceAsync(ToRows(Positions), ToRows(positions), sql => work(new(), sql), cancellationToken);
        if (!await commit.AnyContext()) return false;
        Positions = positions;
        _checkedAt.SetToNow();
        return true;
    }

    public async Task OnIdleAsync(CancellationToken cancellationToken)
    {
        await CopyAsync(cancellationToken).AnyContext();
        if (_checkedAt.Elapsed < CheckPeriod / 2) return;
        var owned = (await table.ReadAsync(cancellationToken).AnyContext()).Where(row => row.Owner == _owner);
        if (string.Join(' ', owned.Select(row => row.Position)) != string.Join(' ', Positions)) throw new WorkerReplacedException();
        _checkedAt.SetToNow();
    }

    /// <summary>
    /// Splits the rows at the borders of the slices, and returns those inside with a new owner. <paramref name="initial"/> covers all
    /// slices, and is used if there are no rows.
    /// </summary>
    private static async Task<List<OffsetRow>> ClaimRowsAsync(
        OffsetTable table, List<OffsetRow> rows, SliceRange slices, List<JournalPosition> initial, CancellationToken stop)
    {
        var overlapping = rows.FindAll(row => row.Position.Slices.First <= slices.Last && row.Position.Slices.Last >= slices.First);
        var positions = rows.Count == 0 ? initial : overlapping.ConvertAll(row => row.Position);
        var owner = (long)(Scheduler.NewId() >> 1) | 1;
        var own = positions.Restrict(slices.First, slices.Last).ConvertAll(position => new OffsetRow(position, owner));
        var others = positions.Restrict(0, slices.First - 1).Concat(positions.Restrict(slices.Last + 1, SliceRange.Count));
        try
        {
            await table.TryReplaceAsync(overlapping, [.. own, .. others.Select(other => new OffsetRow(other, Owner: 0))], work: null, stop)
                .AnyContext();
            return own;
        }
        catch (DbException) when (rows.Count == 0)
        {
            // The primary key fails if another worker has inserted the first rows, which is no error.
            if ((await table.ReadAsync(stop).AnyContext()).Count > 0) throw new WorkerReplacedException();
            throw;
        }
    }

    /// <summary>Returns the offsets of the rows that are behind the copy.</summary>
    private static List<Rewind> FindRewound(List<JournalPosition> rows, List<JournalPosition> copy) =>
    [
        .. from pair in rows.Pair(copy)
           from cluster in copy.ClusterIndexes
           where pair.Own.GetOffset(cluster) < pair.Other.GetOffset(cluster)
           select new Rewind(cluster, pair.Own.Slices, pair.Own.GetOffset(cluster)),
    ];

    private static async Task<bool> HasDroppedAsync(ProjectionSettings projection, List<Rewind> rewound, CancellationToken stop)
    {
        var registrations = await new ProjectionAdmin(projection.Journal).ReadAsync(projection.Name, stop).AnyContext();
        return rewound.Exists(rewind =>
            registrations[rewind.ClusterIndex].Counters.Dropped.HasAnyAfter(rewind.Offset, rewind.Slices.First, rewind.Slices.Last));
    }

    /// <summary>
    /// Makes the clusters retain deleted events from the rewound offsets on, and records a gap if one was dropped since the first check.
    /// </summary>
    private static async Task RetainAgainAsync(ProjectionSettings projection, List<Rewind> rewound, CancellationToken stop)
    {
        var clusters = projection.Journal.Topology!.Clusters;
        foreach (var inCluster in rewound.GroupBy(rewind => rewind.ClusterIndex))
        {
            var lowest = inCluster.Min(rewind => rewind.Offset);
            await ProjectionRegistration.ChangeAsync(clusters[inCluster.Key], projection.Name, Lower, stop).AnyContext();

            ProjectionRegistration Lower(ProjectionRegistration registration)
            {
                var positions = registration.Subscription.Positions.ConvertAll(
                    position => position with { Offset = Math.Min(position.Offset, lowest) });
                return registration with { Subscription = registration.Subscription with { Positions = positions } };
            }
        }

        if (await HasDroppedAsync(projection, rewound, stop).AnyContext())
            await ProjectionRegistration.ChangeAsync(
                clusters[0], projection.Name, registration => registration with { AcceptedLosses = -1 }, stop).AnyContext();
    }

    private List<OffsetRow> ToRows(List<JournalPosition> positions) => positions.ConvertAll(position => new OffsetRow(position, _owner));

    private async Task CopyAsync(CancellationToken cancellationToken)
    {
        if (_copied == Positions) return;
        await copy.TryCommitAsync(record.Record(Positions), Positions, cancellationToken).AnyContext();
        _copied = Positions;
        _copiedAt.SetToNow();
    }

    /// <summary>The offset to which a restore of the database has returned some slices in one cluster.</summary>
    private sealed record Rewind(int ClusterIndex, SliceRange Slices, long Offset);
}
