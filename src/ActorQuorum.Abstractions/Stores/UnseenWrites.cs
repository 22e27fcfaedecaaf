using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Stores;

/// <summary>
/// Notices a read that misses a write of the transaction that a projection's handler is filling. The handler's own reads are recognized by
/// their execution context, on any store object. That context does not flow into an actor, so reads that the handler may have delegated
/// are observed on the transaction's store.
/// </summary>
/// <param name="transaction">The unfinished transaction.</param>
/// <param name="mayBeDelegated">Says whether the calling thread may be reading for the handler, or null if none does.</param>
internal sealed class UnseenWrites(StoreTransaction transaction, Func<bool>? mayBeDelegated)
{
    private static readonly AsyncLocal<UnseenWrites?> s_current = new();

    private volatile StoreTransaction? _transaction = transaction;

    /// <summary>Whether the handler has read a key after it had added a write of that key.</summary>
    public bool IsFound { get; private set; }

    /// <summary>Whether other code has read such a key, possibly for the handler.</summary>
    public bool IsSuspected { get; private set; }

    private bool MayBeDelegated => mayBeDelegated?.Invoke() == true;

    public static void OnRead(QuorumStore store, RangeRequest request)
    {
        if (s_current.Value is { } own && own.Misses(request)) own.IsFound = true;
        foreach (var other in store.ReadObservers)
            if (other.MayBeDelegated && other.Misses(request))
                other.IsSuspected = true;
    }

    /// <summary>Runs the code that fills the transaction.</summary>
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
            // Tasks that the code has started keep its context.
            _transaction = null;
            ImmutableInterlocked.Update(ref store.ReadObservers, all => all.Remove(this));
        }
    }

    private bool Misses(RangeRequest request)
    {
        if (_transaction?.Request.Success is not { } writes) return false;
        var keys = new KeyInterval(request.Key.Memory, request.RangeEnd.Memory);

        // Another thread can be adding a write.
        for (var i = 0; i < writes.Count; i++)
            if ((writes[i]?.RequestPut?.Key ?? writes[i]?.RequestDeleteRange?.Key) is { } key && keys.Contains(key.Span))
                return true;
        return false;
    }
}
