using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Responses;

namespace ActorQuorum.StateMachine.Transactions;

/// <summary>
/// Applies a validated put or delete to the key index at a given revision, and builds its response. Standalone commands and transactions
/// both use it.
/// </summary>
internal static class KeyValueEdits
{
    private const int KeysPerBatch = 1024;
    private const int KeyBytesPerBatch = 1 << 20;

    /// <summary>
    /// Puts a key. Returns null and changes nothing if <c>ignore_value</c> or <c>ignore_lease</c> is set for a missing key. Set
    /// <paramref name="isFinal"/> only if the put will never be rolled back, which lets the index update the key in place.
    /// </summary>
    public static EncodedResponse? Put(IKeyIndex index, in PutFields fields, long revision, MemoryBudget? memory, bool isFinal = false)
    {
        var previous = fields.NeedsPrevious || fields.WantsPrevious ? index.FindLive(fields.Key.Span) : null;
        if (fields.NeedsPrevious && previous is null) return null;

        // Read before writing, so that a value that is not available leaves nothing to undo.
        var response = fields.WantsPrevious && previous is not null ? KeyValueResponseEncoder.Put(previous, memory) : default;
        var lease = fields.IgnoresLease ? previous!.Lease : fields.Lease;
        if (fields.IgnoresValue) index.KeepValue(previous!, revision, lease);
        else index.Put(fields.Key.Span, fields.Value, revision, lease, isFinal);
        return response;
    }

    /// <summary>Deletes a range. Returns null and changes nothing if the response would be too large.</summary>
    public static EncodedResponse? DeleteRange(
        IKeyIndex index, in DeleteRangeFields fields, long revision, long responseLimitBytes, MemoryBudget? memory, out int deleted)
    {
        deleted = index.Count(fields.Interval);
        if (deleted == 0) return default(EncodedResponse);
        if (KeyValueResponseEncoder.DeleteRange(index, fields, deleted, responseLimitBytes, memory) is not { } response)
        {
            deleted = 0;
            return null;
        }

        if (index.TryDeleteRange(fields.Interval, deleted, revision)) return response;
        foreach (var key in FindKeys(index, fields.Interval)) index.Delete(key, revision);
        return response;
    }

    /// <summary>Enumerates the keys of a range in small batches. The caller can delete each key that it gets.</summary>
    public static IEnumerable<KeyVersion> FindKeys(IKeyIndex index, KeyInterval interval)
    {
        for (var batch = new List<KeyVersion>(); ; interval = new((byte[])[.. batch[^1].Key, 0], interval.RangeEnd))
        {
            batch.Clear();
            var isLast = FindBatch(index, interval, batch);
            foreach (var key in batch) yield return key;
            if (isLast || interval.IsSingle) yield break;
        }
    }

    /// <summary>Fills the batch, and returns true if it reached the end of the range.</summary>
    private static bool FindBatch(IKeyReader index, KeyInterval interval, List<KeyVersion> batch)
    {
        var keyBytes = 0;
        foreach (var newest in index.Scan(interval))
        {
            batch.Add(newest);
            if (batch.Count == KeysPerBatch || (keyBytes += newest.Key.Length) >= KeyBytesPerBatch) return false;
        }

        return true;
    }
}
