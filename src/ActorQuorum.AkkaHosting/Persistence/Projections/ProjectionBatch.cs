using ActorQuorum.Stores;
using Akka.Persistence.Query;

namespace ActorQuorum.AkkaHosting;

/// <summary>The next events of one worker of a projection.</summary>
public sealed class ProjectionBatch
{
    internal ProjectionBatch()
    {
    }

    /// <summary>At least one event. Those of a persistence id are in their order.</summary>
    public IReadOnlyList<EventEnvelope> Events { get; internal init; } = [];

    /// <summary>
    /// Is committed with the offset after the handler returns, so its writes happen exactly once. If one of your conditions is false, the
    /// handler gets the same events again. It gets them in smaller batches if it reads or writes a key that this transaction already
    /// writes, or has over 127 conditions or writes. One event must not write a key twice.
    /// </summary>
    public StoreTransaction Transaction { get; internal init; } = null!;

    /// <summary>The store that has the offsets, and that commits <see cref="Transaction"/>.</summary>
    public QuorumStore Store { get; internal init; } = null!;

    /// <summary>The program's services. Each batch has its own scope.</summary>
    public IServiceProvider Services { get; internal init; } = null!;

    /// <summary>The slices of this worker. They change with the number of workers.</summary>
    public SliceRange Slices { get; internal init; } = SliceRange.All;

    /// <summary>Is cancelled when the worker has lost its slices, or 20 seconds after it was asked to move or to stop.</summary>
    public CancellationToken CancellationToken { get; internal init; }
}
