using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;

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

    /// <summary>Counts what is still in memory, including the versions that can no longer be read.</summary>
    public static (int Keys, int Versions) CountStored(KeyValueStore store)
    {
        int keys = 0, versions = 0;
        foreach (var slot in store.CurrentIndex.All())
        {
            keys++;
            for (var version = slot.Newest; version is not null; version = version.Older) versions++;
        }

        return (keys, versions);
    }
}
