using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.Lsm;

/// <summary>A store estimates the history and the garbage in its index files, and compacts when that frees a nearly full disk.</summary>
[Trait("Kind", "gate")]
public sealed class IndexSpaceTests
{
    private readonly ValueFixture _node = IndexFixture.Create(memoryBytes: 80_000);

    [Theory]
    [InlineData(50, 0)]
    [InlineData(150, 500)]
    [InlineData(250, 1000)]
    public void A_compaction_turns_its_share_of_the_change_list_into_garbage(long compacted, int compactedBytes)
    {
        var file =
            new SSTableMetadata { SizeBytes = 9192, Bytes = new(8192, 0), ChangeBytes = 1000, FirstChange = 100, LastRevision = 199 };

        var use = IndexDiskUsage.Of(CreateIndex(file, liveBytes: 2048, historyBytes: 2048, compacted).Current);

        use.ShouldBe(new(HistoryBytes: 2048 + 1000 - compactedBytes, GarbageBytes: 4096 + compactedBytes));
    }

    [Theory]
    [InlineData(20_000, 0, 9000, false, true)]
    [InlineData(20_000, 0, 11_000, false, false)]
    [InlineData(20_000, 0, 11_000, true, true)]
    [InlineData(20_000, 20_000, 1000, false, false)]
    [InlineData(20_000, 20_000, 0, false, true)]
    [InlineData(1000, 0, 0, false, false)]
    public void A_disk_that_is_three_quarters_full_counts_as_a_quota_if_history_takes_much_of_it(
        int historyBytes, int garbageBytes, int freeBytes, bool hasNoSpaceAlarm, bool isNearQuota)
    {
        var sizeBytes = 10_000 + historyBytes + garbageBytes;
        var index = CreateIndex(new() { SizeBytes = sizeBytes, Bytes = new(sizeBytes, 0) }, liveBytes: 10_000, historyBytes, compacted: 0);
        ActiveAlarm alarm = new(hasNoSpaceAlarm ? AlarmType.Nospace : AlarmType.Corrupt, 1);
        _node.Store.ReplaceState(new(index, 300, 0, AuthState.Initial, new([], [alarm]), FeatureLevel.Current));
        _node.Store.Limits.FreeDiskBytes = freeBytes;

        _node.Store.Space.IsNearQuota.ShouldBe(isNearQuota);
        _node.Store.Publish(1, 1).FootprintBytes.ShouldBe(2 * sizeBytes, "a merge may need a second copy of the files");
    }

    private KeyIndex CreateIndex(SSTableMetadata file, long liveBytes, long historyBytes, long compacted) => new(
        new([new SortedRun([new SSTable(_node.Values, new(1), file)])]), new KeySizes(0, liveBytes).WithHistory(new(historyBytes, 0)),
        compacted, new([], 300, compacted), LeaseTable.Empty);
}
