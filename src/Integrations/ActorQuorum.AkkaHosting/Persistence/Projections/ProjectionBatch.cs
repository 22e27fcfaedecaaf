using ActorQuorum.Stores;
using Akka.Persistence.Query;

namespace ActorQuorum.AkkaHosting;

/// <summary>The events that a projection's handler receives in one call, with the transaction that commits their offset.</summary>
public sealed class ProjectionBatch
{
    internal ProjectionBatch()
    {
    }

    /// <summary>The events, of which there is at least one. The events of each persistence ID are in order.</summary>
    public IReadOnlyList<EventEnvelope> Events { get; internal init; } = [];

    /// <summary>
    /// The transaction that is committed together with the offset after the handler returns, so that its writes happen exactly once.
    /// </summary>
    /// <remarks>
    /// If one of your conditions is false, the handler receives the same events again. Reads never see this transaction's uncommitted
    /// writes, so the events are delivered again in smaller batches if the handler reads or writes a key that the transaction already
    /// writes. The same happens if it adds more than 127 conditions or writes. A single stored event cannot be split, so handling it must
    /// not write a key twice.
    /// </remarks>
    public StoreTransaction Transaction { get; internal init; } = null!;

    /// <summary>The store that holds the offsets, and that commits <see cref="Transaction"/>.</summary>
    public QuorumStore Store { get; internal init; } = null!;

    /// <summary>The application's services. Each batch has its own dependency injection scope.</summary>
    public IServiceProvider Services { get; internal init; } = null!;

    /// <summary>
    /// The slices (hash partitions of the persistence IDs) that this worker handles. They change with the number of workers.
    /// </summary>
    public SliceRange Slices { get; internal init; } = SliceRange.All;

    /// <summary>
    /// Cancelled when the worker has lost ownership of its slices, or 20 seconds after it was asked to stop or to move to another replica.
    /// </summary>
    public CancellationToken CancellationToken { get; internal init; }
}
