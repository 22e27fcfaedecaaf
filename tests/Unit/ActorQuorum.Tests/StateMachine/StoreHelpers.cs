using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Lsm;

namespace ActorQuorum.Tests.StateMachine;

internal static class StoreHelpers
{
    public static CommandResult Compact(KeyValueStore store, long revision) =>
        store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = revision }));

    public static KeyValueStore Restore(StateStream stream)
    {
        var store = new KeyValueStore();
        var restore = store.BeginRestore();
        restore.Read(stream);
        stream.MaxRemainingBytes.ShouldBe(0);
        restore.Install();
        return store;
    }

    /// <summary>Deletes a live key.</summary>
    public static void Delete(this KeyIndex index, byte[] key, long revision) => index.Delete(index.FindLive(key)!, revision);

    /// <summary>Lists each key in memory with its newest version, which can be a tombstone.</summary>
    public static IEnumerable<IndexSlot> All(this KeyIndexRoot index) =>
        index.Node.List(from: default, onlyHeads: false).Select(newest => new IndexSlot(newest.Key, newest));

    /// <summary>Counts what is still in memory, including the versions that can no longer be read.</summary>
    public static (int Keys, int Versions) CountStored(KeyValueStore store)
    {
        int keys = 0, versions = 0;
        foreach (var slot in store.Index.Current.All())
        {
            keys++;
            for (var version = slot.Newest; version is not null; version = version.Older) versions++;
        }

        return (keys, versions);
    }
}
