using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Stores;

/// <summary>
/// Detects a read-your-writes mistake in a projection's handler: the handler adds a write to its transaction and then reads the same key
/// from the store, which cannot return that write because the transaction is not committed yet.
/// </summary>
/// <remarks>
/// A projection is a consumer that builds a read model from journal events. Its handler's own reads are recognized through an
/// <see cref="AsyncLocal{T}"/>, and set <see cref="IsFound"/>. If the handler asks an actor to read for it, the <c>AsyncLocal</c> does not
/// flow there. The detector therefore also observes all other reads of the same store, but a match among those only sets
/// <see cref="IsSuspected"/>.
/// </remarks>
/// <param name="transaction">The uncommitted transaction.</param>
/// <param name="mayBeDelegated">
/// Returns whether the calling thread may be reading on behalf of the handler. Null if the handler never delegates reads.
/// </param>
internal sealed class PendingWriteReadDetector(StoreTransaction transaction, Func<bool>? mayBeDelegated)
{
    private static readonly AsyncLocal<PendingWriteReadDetector?> s_current = new();

    private volatile StoreTransaction? _transaction = transaction;

    /// <summary>Whether the handler has read a key after it had added a write of that key.</summary>
    public bool IsFound { get; private set; }

    /// <summary>Whether other code has read a key with a pending write, possibly on behalf of the handler.</summary>
    public bool IsSuspected { get; private set; }

    private bool MayBeDelegated => mayBeDelegated?.Invoke() == true;

    public static void OnRead(QuorumStore store, RangeRequest request)
    {
        if (s_current.Value is { } own && own.OverlapsPendingWrite(request)) own.IsFound = true;
        foreach (var other in store.ReadObservers)
            if (other.MayBeDelegated && other.OverlapsPendingWrite(request))
                other.IsSuspected = true;
    }

    /// <summary>Runs the handler that fills the transaction, and monitors reads until the handler completes.</summary>
    public async Task ObserveAsync(QuorumStore store, Func<Task> fill)
    {
        s_current.Value = this;
        ImmutableInterlocked.Update(ref store.ReadObservers, all => all.Add(this));
        try
        {
            await fill().AnyContext();
        }
        finally
        {
            // Disable the detector, because tasks that the handler has started still see it through the AsyncLocal.
            _transaction = null;
            ImmutableInterlocked.Update(ref store.ReadObservers, all => all.Remove(this));
        }
    }

    private bool OverlapsPendingWrite(RangeRequest request)
    {
        if (_transaction?.Request.Success is not { } writes) return false;
        var keys = new KeyInterval(request.Key.Memory, request.RangeEnd.Memory);

        // Use an index and null checks, because another thread may be adding a write.
        for (var i = 0; i < writes.Count; i++)
            if ((writes[i]?.RequestPut?.Key ?? writes[i]?.RequestDeleteRange?.Key) is { } key && keys.Contains(key.Span))
                return true;
        return false;
    }
}
