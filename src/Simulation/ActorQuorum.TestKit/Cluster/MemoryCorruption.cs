using System.Text;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// Injects memory corruption into the key-value store of a simulated node by flipping a bit in a value. This tests that the cluster's
/// consistency check detects and repairs a diverged member.
/// </summary>
internal static class MemoryCorruption
{
    /// <summary>The key whose value is corrupted by random faults. No client or watcher of a <see cref="SimulationRun"/> uses it.</summary>
    public const string Key = "damage";

    /// <summary>The correct value of <see cref="Key"/>.</summary>
    public const string Intact = "intact";

    /// <summary>
    /// Flips a bit in the newest value of a key. A second flip restores the value. The version is replaced rather than changed in
    /// place, because simulated nodes share value arrays.
    /// </summary>
    public static void FlipBit(KeyValueStore store, string key)
    {
        var bytes = Encoding.UTF8.GetBytes(key);

        // Descend the in-memory B+ tree to the leaf entry (slot) of the key.
        var node = store.Index.Current.Node;
        while (node is IndexBranch branch) node = branch.Children[branch.Search(bytes)].Node;
        ref var slot = ref ((IndexLeaf)node).Slots[((IndexLeaf)node).Search(bytes)];
        var intact = slot.Newest;
        var value = slot.Newest.Value.ToArray();
        value[0] ^= 1;
        slot.Newest = KeyVersion.Restored(slot.Key, intact.ModRevision, intact.CreateRevision, intact.Version, value, intact.Lease);
        if (intact.Older is { } older) slot.Newest.LinkOlder(older);
    }

    /// <summary>
    /// Undoes a bit flip in the value of <see cref="Key"/>, so that a corrupt node's snapshot can be compared with the log.
    /// </summary>
    public static void Repair(KeyValueStore store)
    {
        if (Read(store, Key) is { } value && value != Intact) FlipBit(store, Key);
    }

    /// <summary>Whether a running node has a flipped bit in <see cref="Key"/>.</summary>
    public static bool IsFlipped(SimulatedNode node) =>
        !node.View.Index.HasFiles && node.ReadChecksum(Key) is { } crc && crc != Crc32C.Append(0, Encoding.UTF8.GetBytes(Intact));

    /// <summary>Returns the newest value of a key, or null. Reads the index directly, because an alarm can block queries.</summary>
    public static string? Read(KeyValueStore store, string key) =>
        store.Index.Current.FindLive(Encoding.UTF8.GetBytes(key)) is { } version ? Encoding.UTF8.GetString(version.Value.Span) : null;

    public static uint? ReadChecksum(KeyValueStore store, string key) =>
        store.Index.Current.FindLive(Encoding.UTF8.GetBytes(key))?.Crc;
}
