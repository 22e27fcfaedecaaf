using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Fuzz.Tests.Running;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Fuzz.Tests.Targets;

/// <summary>The state in a snapshot of format 2, whose values are references to value files.</summary>
internal static class ReferenceTarget
{
    public static FuzzTarget State { get; } = new("references in a snapshot", [CreateSample(false), CreateSample(true)], static bytes =>
    {
        using var values = CreateValues();
        var (store, reader) = (new KeyValueStore(), new ReferenceReader(new StateStream(bytes), values));
        var restore = store.BeginRestore();
        restore.Read(reader);
        reader.Finish();
        restore.Install();

        // A node must be able to write every accepted state again.
        Serialize(store);
    })
    { ExpectedExceptions = [typeof(SnapshotDamagedException), typeof(NewerFormatException)], FixedBytes = 1 << 20 };

    private static ValueStore CreateValues() => new(new SimulatedDisk(1), "data/values", new() { InlineBytes = 1 });

    private static byte[] CreateSample(bool withUsers)
    {
        using var values = CreateValues();
        var store = new KeyValueStore { Values = values };
        var restore = store.BeginRestore();
        restore.Read(StateStream.Of(StoreTargets.NewStore(withUsers)));
        restore.Install();
        values.Files.IsEmpty.ShouldBeFalse();
        return Serialize(store);
    }

    private static byte[] Serialize(KeyValueStore store)
    {
        var stream = new StateStream();
        var writer = new ReferenceWriter(stream);
        using var capture = store.Files.Capture();
        capture.WriteNext(writer, long.MaxValue).ShouldBeFalse();
        writer.Complete();
        return stream.Bytes;
    }
}
