using System.Runtime.InteropServices;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Requests;

namespace ActorQuorum.StateMachine.Transactions;

/// <summary>Applies validated writes at a given revision and builds their responses.</summary>
internal static class KeyValueEdits
{
    /// <summary>
    /// Puts a key. Returns null and changes nothing if <c>ignore_value</c> or <c>ignore_lease</c> is set for a missing key.
    /// </summary>
    public static EncodedAnswer? Put(KeyIndex index, in PutFields fields, long revision, MemoryBudget? memory)
    {
        var (value, lease) = (fields.Value, fields.Lease);
        if (fields.NeedsPrevious)
        {
            if (!index.Current.TryFind(fields.Key.Span, out var existing))
            {
                return null;
            }

            value = fields.IgnoresValue ? existing.Newest.Value : value;
            lease = fields.IgnoresLease ? existing.Newest.Lease : lease;
        }

        // Read before writing, so that a value that is not available leaves nothing to undo.
        var answer = fields.WantsPrevious && index.Current.TryFind(fields.Key.Span, out var previous)
            ? KeyValueAnswer.Put(previous, memory)
            : default;
        index.Put(fields.Key.Span, value, revision, lease);
        return answer;
    }

    /// <summary>Deletes a range. Returns null and changes nothing if the response would be too large.</summary>
    public static EncodedAnswer? DeleteRange(
        KeyIndex index, in DeleteRangeFields fields, long revision, long answerLimitBytes, MemoryBudget? memory, out int deleted)
    {
        deleted = 0;
        if (FindKeysToDelete(index.Current, fields, answerLimitBytes, memory, out var slots) is not { } answer)
        {
            return null;
        }

        foreach (var slot in slots)
        {
            index.Delete(slot.Key, revision);
        }

        deleted = slots.Count;
        return answer;
    }

    /// <summary>Collects the keys to delete up front, because the tree must not change during a scan.</summary>
    /// <returns>The response, or null if it would be too large.</returns>
    public static EncodedAnswer? FindKeysToDelete(
        KeyIndexRoot index, in DeleteRangeFields fields, long answerLimitBytes, MemoryBudget? memory, out List<IndexSlot> deleted)
    {
        deleted = [];
        long sizeBytes = 0;
        foreach (var slot in index.Scan(fields.Interval))
        {
            deleted.Add(slot);
            sizeBytes += fields.WantsPrevious ? KeyValueAnswer.GetSize(slot, keysOnly: false) : 0;
            if (sizeBytes > answerLimitBytes)
            {
                return null;
            }
        }

        var previous = CollectionsMarshal.AsSpan(deleted);
        return deleted.Count == 0
            ? default(EncodedAnswer)
            : KeyValueAnswer.DeleteRange(deleted.Count, fields.WantsPrevious ? previous : default, sizeBytes, memory);
    }
}
