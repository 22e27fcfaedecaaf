using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Stores;

/// <summary>Notices a read that misses a write of an unfinished transaction, whichever store object the code reads from.</summary>
internal sealed class UnseenWrites
{
    private static readonly AsyncLocal<UnseenWrites?> s_current = new();

    private volatile StoreTransaction? _transaction;
    private volatile bool _isFound;

    /// <summary>Runs the code that fills a transaction. Returns whether it has read a key after it had added a write of that key.</summary>
    public static async Task<bool> FindAsync(StoreTransaction transaction, Func<Task> fill)
    {
        var own = s_current.Value = new() { _transaction = transaction };
        try
        {
            await fill().AnyContext();
            return own._isFound;
        }
        finally
        {
            // Tasks that the code has started keep its context.
            own._transaction = null;
        }
    }

    public static void OnRead(RangeRequest request)
    {
        if (s_current.Value is not { _transaction.Request.Success: { } writes } own) return;
        var keys = new KeyInterval(request.Key.Memory, request.RangeEnd.Memory);

        // Another thread can be adding a write.
        for (var i = 0; i < writes.Count && !own._isFound; i++)
            if ((writes[i]?.RequestPut?.Key ?? writes[i]?.RequestDeleteRange?.Key) is { } key && keys.Contains(key.Span))
                own._isFound = true;
    }
}
