using System.Data.Common;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Stores;

namespace ActorQuorum.AkkaHosting.Persistence.Projections;

/// <summary>
/// The resources of one call of a projection's handler or callback. Only one of its transactions commits with the offset, so asking for
/// the other fails instead of losing writes.
/// </summary>
internal sealed record HandlerScope(HandlerCall Call, QuorumStore Store, IServiceProvider Services)
{
    public DbTransaction DbTransaction => Call.DbTransaction
        ?? throw new InvalidOperationException("The projection has no DbTransaction: set Database in its options.");

    public StoreTransaction Transaction => Call.DbTransaction is null
        ? Call.Writes
        : throw new InvalidOperationException("The projection commits its offset in its Database: write through DbTransaction instead.");
}
