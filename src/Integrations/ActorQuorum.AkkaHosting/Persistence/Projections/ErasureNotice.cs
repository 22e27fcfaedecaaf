using System.Data.Common;
using ActorQuorum.AkkaHosting.Persistence.Projections;
using ActorQuorum.Stores;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// Tells a projection that a persistence ID was erased. The notice follows all of the ID's events that the projection receives, and
/// precedes any that the ID gets afterwards. It commits like a <see cref="ProjectionBatch"/>.
/// </summary>
public sealed class ErasureNotice
{
    private readonly HandlerScope _scope;

    internal ErasureNotice(HandlerScope scope) => _scope = scope;

    /// <summary>The erased persistence ID. The read model may have no data of it, because notices do not depend on the query.</summary>
    public string PersistenceId => _scope.Call.Events[0].PersistenceId;

    /// <inheritdoc cref="ProjectionBatch.DbTransaction"/>
    public DbTransaction DbTransaction => _scope.DbTransaction;

    /// <summary>The transaction that is committed together with the offset after the callback returns.</summary>
    /// <exception cref="InvalidOperationException">The projection commits its offset in a database instead.</exception>
    public StoreTransaction Transaction => _scope.Transaction;

    /// <inheritdoc cref="ProjectionBatch.Store"/>
    public QuorumStore Store => _scope.Store;

    /// <summary>The application's services. Each notice has its own dependency injection scope.</summary>
    public IServiceProvider Services => _scope.Services;

    /// <inheritdoc cref="ProjectionBatch.CancellationToken"/>
    public CancellationToken CancellationToken => _scope.Call.Stop;
}
