using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Output;
using ActorQuorum.KeyValues.Etcd;

namespace ActorQuorum.Cli.Locks;

/// <summary>Explains why a client is waiting for a lock or an election.</summary>
internal static class WaitReason
{
    public const int MaxKeys = 100;

    // The holder's name is truncated to this length, because a candidate can store a value of any size.
    private const int MaxHolderLength = 256;

    /// <summary>Returns the reason, or null if no other client has the lock.</summary>
    /// <remarks>The candidates must be sorted by creation revision.</remarks>
    public static string? Find(IEnumerable<KeyValue> candidates, long lease, Keyspace keys, string subject)
    {
        var predecessors = candidates.TakeWhile(candidate => candidate.Lease != lease).ToList();
        if (predecessors.Find(key => key.Lease == 0) is { } unleasedKey)
            return $"waiting for {subject}: the key {FormatKey(unleasedKey)} is blocking it. "
                + "It has no lease, so it does not expire: delete it, or choose another name.";
        if (predecessors is not [var holder, ..]) return null;
        var who = holder.Value.IsEmpty ? "" : $" ({PairTable.Text(holder.Value, MaxHolderLength)})";
        return $"waiting for {subject}, held by {FormatKey(holder)}{who}";

        string FormatKey(KeyValue key) => keys.ToDisplayKey(key.Key).ToStringUtf8();
    }
}
