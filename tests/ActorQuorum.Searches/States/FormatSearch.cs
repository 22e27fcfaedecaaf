using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Captures;
using ActorQuorum.StateMachine.Runs;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.IndexFiles;
using ActorQuorum.Tests.Searches;
using ActorQuorum.Tests.StateMachine;

namespace ActorQuorum.Searches.States;

/// <summary>A store loads each state that follows the documented formats. It refuses any other, even with a correct checksum.</summary>
internal static class FormatSearch
{
    [SearchKind("stateformats", seeds: 3)]
    public static void Run(ulong seed)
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
        var state = new DrawnState(random);
        var bytes = state.Write();
        var source = new StateStream(bytes);
        var rig = state.IsCanonical && random.OneIn(20) ? IndexRig.Create() : null;
        var store = rig?.Store;
        var error = Record.Exception(() =>
        {
            if (rig is null) store = StoreHelpers.Restore(source);
            else rig.Import(source);
        });
        var expected = state.Flaw switch
        {
            null => null,
            "a newer level" or "a newer format" => typeof(NewerFormatException),
            _ => typeof(SnapshotDamagedException),
        };
        if (error?.GetType() != expected) Assert.Fail($"A state with {state.Flaw ?? "no flaw"} gives: {error?.ToString() ?? "no error"}");
        if (error is not null) return;
        Assert.Equal(state.Content, StoredText.ReadContent(store!));
        if (state.IsCanonical) Assert.Equal(bytes, StateStream.Of(store!).Bytes);
    }

    private static void CheckHeadOfList(Random random)
    {
        var format = random.Pick(8, 11);
        var level = random.Next(5, FeatureLevel.Current + 1);
        var keys = random.Pick(1, 1, 1L << 32);
        var head = new StateStream();
        head.WriteNumbers(format, 5, level, 2, 0, keys, 0);
        Assert.Throws<SnapshotDamagedException>(() => StoreHelpers.Restore(new(head.Bytes)));
        if (keys == 1 && (format, level) is (8, 7 or 8) or (11, >= 9)) StateHead.Read(head).HasLayers.ShouldBe(format == 11);
        else Assert.Throws<SnapshotDamagedException>(() => StateHead.Read(head));
    }
}
