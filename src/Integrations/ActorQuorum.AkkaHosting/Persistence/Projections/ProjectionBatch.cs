using System.Data.Common;
using ActorQuorum.AkkaHosting.Persistence.Projections;
using ActorQuorum.Stores;
using Akka.Persistence.Query;

namespace ActorQuorum.AkkaHosting;

/// <summary>The events that a projection's handler receives in one call, with the transaction that commits their offset.</summary>
public sealed class ProjectionBatch
{
    private readonly HandlerScope _scope;

    internal ProjectionBatch(IReadOnlyList<EventEnvelope> events, HandlerScope scope)
    {
        Events = events;
        _scope = scope;
    }

    /// <summary>The events, of which there is at least one. The events of each persistence ID are in order.</summary>
    public IReadOnlyList<EventEnvelope> Events { get; }

    /// <summary>
    /// Whether the projection had already passed these events before it was rebuilt, moved back, or its database was restored. Skip
    /// effects such as emails in that case. It is false for a retry after an error, for a new projection, and for imported events.
    /// </summary>
    public bool IsReplay => _scope.Call.IsReplay;

    /// <summary>
    /// The open transaction in <see cref="QuorumProjectionOptions.Database"/>. The projection adds its offset and commits after the handler
    /// returns, so that your commands take effect exactly once. Do not commit or dispose the transaction or its connection.
    /// </summary>
    /// <exception cref="InvalidOperationException">The projection has no database.</exception>
    public DbTransaction DbTransaction => _scope.DbTransaction;

    /// <summary>
    /// The transaction that is committed together with the offset after the handler returns, so that its writes happen exactly once.
    /// </summary>
    /// <remarks>
    /// If one of your conditions is false, the handler receives the same events again. Reads never see this transaction's uncommitted
    /// writes, so the events are delivered again in smaller batches if the handler reads or writes a key that the transaction already
    /// writes. The same happens if it adds more than 127 conditions or writes. A single stored event cannot be split, so handling it must
    /// not write a key twice.
    /// </remarks>
    /// <exception cref="InvalidOperationException">The projection commits its offset in a database instead.</exception>
    public StoreTransaction Transaction => _scope.Transaction;

    /// <summary>The store that coordinates the workers, and that commits <see cref="Transaction"/>.</summary>
    public QuorumStore Store => _scope.Store;

    /// <summary>The application's services. Each batch has its own dependency injection scope.</summary>
    public IServiceProvider Services => _scope.Services;

    /// <summary>
    /// The slices (hash partitions of the persistence IDs) that this worker handles. They change with the number of workers.
    /// </summary>
    public SliceRange Slices => _scope.Call.Slices;

    /// <summary>
    /// Cancelled when the handler exceeds <see cref="QuorumProjectionOptions.HandlerTimeout"/>, when the worker has lost ownership of its
    /// slices, or 20 seconds after the worker was asked to stop or to move to another replica.
    /// </summary>
    public CancellationToken CancellationToken => _scope.Call.Stop;
}
