using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine;

namespace ActorQuorum.PropertyTests.StateSnapshots;

/// <summary>
/// A store must load each state that follows the documented formats, and must reject any other state even if its checksum is correct.
/// </summary>
internal static class SnapshotFormatProperties
{
    [PropertyTest("snapshot-formats", seeds: 3)]
    public static void Exactly_the_documented_snapshot_formats_are_loaded(ulong seed)
    {
        var random = new Random((int)seed);
        for (var step = 0; step < 1200; step++)
        {
            CheckState(random);
            if (step < 40) CheckHeadOfList(random);
        }
    }

    private static void CheckState(Random random)
    {
        var state = new RandomState(random);
        var bytes = state.Write();
        var source = new StateStream(bytes);
        var node = state.IsCanonical && random.OneIn(20) ? IndexFixture.Create() : null;
        var store = node?.Store;
        var error = Record.Exception(() =>
        {
            if (node is null) store = StoreHelpers.Restore(source);
            else node.Import(source);
        });
        var expected = state.Flaw switch
        {
            null => null,
            "a newer level" or "a newer format" => typeof(NewerFormatException),
            _ => typeof(SnapshotDamagedException),
        };
        if (error?.GetType() != expected) Assert.Fail($"A state with {state.Flaw ?? "no flaw"} gives: {error?.ToString() ?? "no error"}");
        if (error is not null) return;
        Check.Equal(state.Content, StringCommands.ReadContent(store!));
        if (state.IsCanonical) Check.Equal(bytes, StateStream.Of(store!).Bytes);
    }

    private static void CheckHeadOfList(Random random)
    {
        var format = random.Pick(8, 11);
        var level = random.Next(5, FeatureLevel.Current + 1);
        var keys = random.Pick(1, 1, 1L << 32);
        var head = new StateStream();
        head.WriteNumbers(format, 5, level, 2, 0, keys, 0);
        Should.Throw<SnapshotDamagedException>(() => StoreHelpers.Restore(new(head.Bytes)));
        if (keys == 1) StateHeader.Read(head).HasFlatManifest.ShouldBe(format == 8);
        else Should.Throw<SnapshotDamagedException>(() => StateHeader.Read(head));
    }
}
