using System.Data.Common;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// The offsets that one projection worker has claimed, in the key-value store or in the read model's database. Claiming them fences earlier
/// workers of the same slices.
/// </summary>
internal interface IWorkerOffsets
{
    /// <summary>
    /// The positions in the order of their slices. A worker that has taken over from several others starts with one position from each.
    /// They are merged into one when its query has passed the highest of them.
    /// </summary>
    List<JournalPosition> Positions { get; }

    /// <summary>
    /// Opens a transaction, lets <paramref name="work"/> add to it, and commits it with the positions. Returns false, and commits nothing,
    /// if <paramref name="work"/> returns false or has added a condition that is false.
    /// </summary>
    /// <exception cref="WorkerReplacedException">Another worker has claimed some of the slices.</exception>
    Task<bool> TryCommitAsync(
        Func<StoreTransaction, DbTransaction?, Task<bool>> work, List<JournalPosition> positions, CancellationToken cancellationToken);

    /// <summary>Called when the worker has caught up or stops.</summary>
    /// <exception cref="WorkerReplacedException">The stored offsets are no longer this worker's.</exception>
    Task OnIdleAsync(CancellationToken cancellationToken);
}
