using ActorQuorum.Fuzz.Tests.Running;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Fuzz.Tests.Targets;

internal static class EtcdTargets
{
    private static readonly Type[] s_refusals = [typeof(SnapshotDamagedException), typeof(SnapshotRefusedException)];
    private static readonly BoltWriter[] s_samples = [EtcdDatabase.CreateSample().Bolt, new EtcdDatabase().Put(2, "a", "b").Bolt];

    public static FuzzTarget Files { get; } = new("etcd snapshots", [.. s_samples.Select(sample => sample.ToFile())], Import)
    {
        ExpectedExceptions = s_refusals, Repair = BoltWriter.RepairChecksums,
    };

    /// <summary>Every input gets correct meta pages and a correct hash, so only the checks of the content can refuse it.</summary>
    public static FuzzTarget Pages { get; } =
        new("etcd pages", [.. s_samples.Select(sample => sample.ToPages())], static pages => Import(BoltWriter.Seal(pages)))
        {
            ExpectedExceptions = s_refusals,
        };

    /// <summary>A node must be able to load everything that is accepted, and get the same state.</summary>
    private static void Import(byte[] file)
    {
        var imported = EtcdDatabase.Read(file).Store;
        var loaded = new KeyValueStore();
        Should.NotThrow(() =>
        {
            var restore = loaded.BeginRestore();
            restore.Read(StateStream.Of(imported));
            restore.Install();
        });
        ContentDigest.Compute(loaded.View).ShouldBe(ContentDigest.Compute(imported.View));
    }
}
