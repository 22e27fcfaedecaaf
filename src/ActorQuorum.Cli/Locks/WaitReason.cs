using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Stores;

namespace ActorQuorum.Cli.Locks;

/// <summary>Explains why a client is waiting for a lock or an election.</summary>
internal static class WaitReason
{
    // The holder's name is truncated to this length, because a candidate can store a value of any size.
    private const int MaxHolderLength = 256;

    /// <summary>Returns the end of the sentence "waiting for the lock", or null if nothing is ahead of this client.</summary>
    public static async Task<string?> FindAsync(QuorumStore store, Keyspace keys, string name, long lease, CancellationToken stop)
    {
        var storedName = keys.ToStoredKey(name);
        var (holder, _, _) = await new CandidateSearch(store).FindFirstAsync(storedName, stop);
        if (holder is null) return null;
        if (holder.Lease != lease)
            return $", held by {FormatKey(holder)}{(holder.Value.IsEmpty ? "" : $" ({PairTable.Text(holder.Value, MaxHolderLength)})")}";

        var (found, _) = await store.RangeAsync(Candidate.First(storedName), stop);
        return found.Kvs is [var oldest] && oldest.CreateRevision < holder.CreateRevision
            ? $": the key {FormatKey(oldest)} is blocking it if the server is etcd or an older release. Delete it, or choose another name."
            : null;

        string FormatKey(KeyValue key) => keys.ToDisplayKey(key.Key).ToStringUtf8();
    }
}
