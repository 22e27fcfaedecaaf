using System.Security.Cryptography;
using System.Text;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Stores;

/// <summary>The read-modify-write loop behind <see cref="JsonStore{T}"/>'s updates, which uses compare-and-swap.</summary>
/// <remarks>
/// The loop continues only after a response that proves that its swap did not happen. After an unknown outcome it cannot continue, because
/// a changed key does not reveal whether the change was its own.
/// <para>
/// An idempotency key supplies that proof. A transaction whose condition is false would use up the idempotency key, but a transaction that
/// fails with an error does not. So the transaction's other branch puts the key with a lease that does not exist, which is an error. The
/// idempotency key is then used if and only if a swap has happened, and the cluster rejects all other attempts, even delayed ones.
/// </para>
/// </remarks>
internal sealed class KeyUpdate(QuorumStore store, Bytes key, Func<StoreEntry?, Bytes> update)
{
    private readonly Bytes _key = key.ToArray();

    public Task ApplyAsync(CancellationToken cancellationToken) => store.HasIdempotencyKey
        ? throw new InvalidOperationException(
            "An update can send several different writes, so it cannot use a store from WithIdempotencyKey. "
            + "Pass the idempotency key to UpdateAsync instead.")
        : RepeatAsync(
            async current => (await store.CommitAsync(CreateSwap(current), cancellationToken).AnyContext()).IsCommitted, cancellationToken);

    public Task ApplyOnceAsync(string idempotencyKey, CancellationToken cancellationToken)
    {
        // Any earlier use of the idempotency key counts as this update, so it must differ between keys, as for the two sides of a transfer.
        // The first call only validates the caller's text.
        var keyedStore = store.WithIdempotencyKey(idempotencyKey).WithIdempotencyKey(Combine(idempotencyKey, _key));
        return RepeatAsync(TryApplyAsync, cancellationToken);

        async Task<bool> TryApplyAsync(StoreEntry? current)
        {
            StoreTransaction swap;
            try
            {
                swap = CreateSwap(current);
            }
            catch
            {
                // The function may reject a value that already includes this update, such as a balance after the withdrawal.
                var probe = new StoreTransaction().When(new(StoreCondition.Never(_key.ToByteString())));
                if (await CommitOnceAsync(keyedStore, probe, cancellationToken).AnyContext()) return true;
                throw;
            }

            return await CommitOnceAsync(keyedStore, swap, cancellationToken).AnyContext();
        }
    }

    private static string Combine(string idempotencyKey, Bytes key) =>
        Convert.ToBase64String(SHA256.HashData([.. Encoding.UTF8.GetBytes($"{idempotencyKey.Length}:{idempotencyKey}"), .. key.Span]));

    private StoreTransaction CreateSwap(StoreEntry? current) =>
        StoreTransaction.CompareAndSet(_key, current?.ModRevision ?? 0, update(current));

    private async Task RepeatAsync(Func<StoreEntry?, Task<bool>> tryApply, CancellationToken cancellationToken)
    {
        var backoff = Backoff.Quick();
        for (var attempt = 1; ; attempt++)
        {
            var current = await store.GetAsync(_key, cancellationToken: cancellationToken).AnyContext();
            if (await tryApply(current).AnyContext()) return;

            // A single conflict is normal. Repeated conflicts mean contention, which random delays reduce.
            if (attempt > 1) await backoff.PauseAsync(cancellationToken).AnyContext();
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Returns whether this transaction or an earlier one with the same idempotency key has been committed.</summary>
    private async Task<bool> CommitOnceAsync(QuorumStore keyedStore, StoreTransaction transaction, CancellationToken cancellationToken)
    {
        var failingPut = new PutRequest { Key = _key.ToByteString(), Lease = QuorumLeases.NewLeaseId() };
        transaction.Request.Failure.Add(new RequestOp { RequestPut = failingPut });
        try
        {
            return (await keyedStore.CommitAsync(transaction, cancellationToken).AnyContext()).IsCommitted;
        }
        catch (QuorumException e) when (e.IsLeaseNotFound || e.Code == ErrorCode.KeyReused)
        {
            return !e.IsLeaseNotFound;
        }
    }
}
