using Google.Protobuf;

namespace ActorQuorum.Proofs.Loads;

/// <summary>One step of a load-test writer, which <see cref="LoadGenerator"/> produces and <see cref="LoadSender"/> executes.</summary>
internal abstract record LoadOperation
{
    /// <summary>
    /// A <c>PutRequest</c>, <c>TxnRequest</c> or <c>LeaseGrantRequest</c>, which a store that is short of resources may reject.
    /// </summary>
    public sealed record Write(IMessage Request) : LoadOperation;

    /// <summary>A <c>DeleteRangeRequest</c>, a <c>LeaseRevokeRequest</c>, or a <c>TxnRequest</c> that only deletes.</summary>
    public sealed record Delete(IMessage Request) : LoadOperation;

    /// <summary>Grants a lease, and renews it until it is revoked or abandoned.</summary>
    public sealed record HoldLease(long Id, long TtlSeconds) : LoadOperation;

    /// <summary>Stops renewing a lease, and waits until it has expired.</summary>
    public sealed record AbandonLease(long Id) : LoadOperation;

    /// <summary>Appends events to a journal, after the highest sequence number of the persistence id.</summary>
    public sealed record AppendEvents(string PersistenceId, int Events, int EventBytes) : LoadOperation;

    /// <summary>Deletes all events of a persistence id but the newest.</summary>
    public sealed record DeleteEvents(string PersistenceId, int KeptEvents) : LoadOperation;
}
