using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum;

/// <summary>
/// A condition for a transaction that is true only while this process holds a lock, a leadership or a leased key, like <c>IsOwner</c> in
/// etcd's concurrency package. The cluster evaluates it atomically with the writes, so a former holder changes nothing.
/// </summary>
/// <remarks>
/// Get it from <c>QuorumLock.StillHeld</c>, <see cref="LeaderTerm.StillHeld"/> or <c>HeldLease.StillHolds</c>, and pass it to
/// <c>StoreTransaction.When</c>. You can use it for any number of transactions on the cluster that it comes from.
/// </remarks>
public sealed class StoreCondition
{
    internal StoreCondition(params Compare[] compares) => Compares = compares;

    /// <summary>Creates a condition whose comparison needs requests of its own, which are made only if a transaction uses it.</summary>
    internal StoreCondition(ByteString key, Func<CancellationToken, Task<Compare>> resolve)
        : this(Never(key)) => ResolveAsync = resolve;

    internal IReadOnlyList<Compare> Compares { get; }

    /// <summary>Returns the comparison that replaces the placeholder in <see cref="Compares"/>, which is always false.</summary>
    internal Func<CancellationToken, Task<Compare>>? ResolveAsync { get; }

    internal static Compare HasLease(ByteString key, long lease) =>
        new() { Key = key, Target = Compare.Types.CompareTarget.Lease, Lease = lease };

    internal static Compare CreatedAt(ByteString key, long revision) =>
        new() { Key = key, Target = Compare.Types.CompareTarget.Create, CreateRevision = revision };

    internal static Compare Exists(ByteString key) =>
        new() { Key = key, Target = Compare.Types.CompareTarget.Create, Result = Compare.Types.CompareResult.Greater, CreateRevision = 0 };

    internal static Compare ModifiedAt(ByteString key, long revision) =>
        new() { Key = key, Target = Compare.Types.CompareTarget.Mod, ModRevision = revision };

    internal static Compare Never(ByteString key) => ModifiedAt(key, -1);
}
