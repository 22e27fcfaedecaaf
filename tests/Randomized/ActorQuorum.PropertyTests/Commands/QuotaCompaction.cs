using ActorQuorum.Commands;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>
/// Overwrites a few keys under one kind of quota, and compacts as a leader does. The store must stay within the quota even with a stalled
/// watch, and must not discard history below three quarters of it.
/// </summary>
internal sealed class QuotaCompaction(Random random)
{
    private readonly ValueFixture _fixture = IndexFixture.Create();
    private readonly Limit _limit = random.Pick(Enum.GetValues<Limit>());
    private readonly long _limitBytes = random.Next(40_000, 80_000);
    private readonly bool _hasIndexFiles = random.OneIn(2);

    private enum Limit
    {
        Memory,
        DefaultMemory,
        Disk,
        Room,
    }

    private KeyValueStore Store => _fixture.Store;

    private PublishedState State => Store.Publish(_fixture.Index, 1);

    private long UsedBytes => _limit switch
    {
        Limit.Memory => Store.Index.Sizes.TotalBytes,
        Limit.DefaultMemory => _hasIndexFiles ? 0 : Store.Index.Sizes.TotalBytes,
        Limit.Room when _hasIndexFiles => Store.View.Index.StoredKeyBytes + _fixture.UsedBytes,
        _ => Store.Index.Sizes.TotalBytes + _fixture.UsedBytes,
    };

    [PropertyTest("quota-compaction", seeds: 4)]
    public static void Compaction_keeps_the_store_within_its_quota_without_discarding_early(ulong seed)
    {
        var random = new Random((int)seed);
        for (var round = 0; round < 10; round++) new QuotaCompaction(random).Run();
    }

    private void Run()
    {
        var isMemory = _limit is Limit.Memory or Limit.DefaultMemory;
        Store.Limits.IsQuotaFixed = isMemory ? _limit == Limit.Memory : random.OneIn(2);
        if (isMemory) Store.Limits.QuotaBytes = _limitBytes;
        if (_limit == Limit.Disk) Store.Limits.DiskQuotaBytes = _limitBytes;
        using (random.OneIn(2) ? Store.Watches.Open(new(StoreRange.All.Interval), 0, static () => { }) : null)
        {
            for (var step = 0; step < (isMemory ? 900 : 200); step++)
            {
                _fixture.Put(ValueFixture.Key(random.Next(8)), ValueFixture.Text($"{step}", isMemory ? 60 : 800));
                if (_hasIndexFiles && step % 150 == 0) _fixture.Flush();
                if (_hasIndexFiles && step == 0) _fixture.Measure();
                if (random.OneIn(300)) _fixture.Apply(SkipRevisionsCommand.Encode(new(Store.Revision + 100_000, Fallback: 2)));
                if (_limit == Limit.Room) Store.Limits.FreeDiskBytes = _limitBytes - UsedBytes;
                CompactIfAsked();
            }
        }

        CheckFullDisk();
        CheckEmptied();
    }

    private void CompactIfAsked()
    {
        var state = State;
        var share = (double)UsedBytes / _limitBytes;
        var setting = $"{_limit}, index files: {_hasIndexFiles}";
        state.StoreBytes.ShouldBe(Store.Index.Sizes.TotalBytes + _fixture.UsedBytes);
        state.FootprintBytes.ShouldBeGreaterThan(_hasIndexFiles ? _fixture.UsedBytes : state.StoreBytes);
        (state.PinnedBytes, state.CountsAllKeys).ShouldBe((0, Store.Limits.IsQuotaFixed || !_hasIndexFiles));
        state.SizeBytes.ShouldBeLessThanOrEqualTo(state.CountsAllKeys ? Store.Index.Sizes.TotalBytes : state.MemoryBytes);
        if (state.CountsAllKeys) state.UncountedBytes.ShouldBe(0);
        share.ShouldBeLessThan(0.9, setting);
        if (state.RevisionToCompact == 0) return;

        share.ShouldBeGreaterThan(0.74, setting);
        Compact(state.RevisionToCompact);
        ((double)UsedBytes / _limitBytes).ShouldBeInRange(0.25, 0.7, setting);
    }

    private void Compact(long revision)
    {
        using (random.OneIn(3) ? Store.Files.Capture() : null)
        {
            _fixture.Apply(StringCommands.Compact(revision))!.Error.ShouldBeNull();
            State.RevisionToCompact.ShouldBe(0, "one compaction is enough");
        }

        if (State.IsFreeing) Store.Compactions.FreeBatch();
        if (_hasIndexFiles && State.IsFreeing)
        {
            _fixture.Flush();
            _fixture.Merge();
            _fixture.Measure();
        }

        State.IsFreeing.ShouldBeFalse();
    }

    /// <summary>A full disk takes the history only if that is worth it. With index files, the disk can be another member's.</summary>
    private void CheckFullDisk()
    {
        Store.Limits.QuotaBytes = Store.Limits.DiskQuotaBytes = long.MaxValue;
        Store.Limits.FreeDiskBytes = 1 << 30;
        _fixture.Put("a", "");
        Compact(Store.Revision);
        var versions = random.Pick(2, 20);
        for (var i = 0; i < versions; i++) _fixture.Put("a", ValueFixture.Text("a"));
        State.RevisionToCompact.ShouldBe(0);
        if (_hasIndexFiles && random.OneIn(2)) _fixture.Apply(Drive.NoSpace(isRaised: true));
        else Store.Limits.FreeDiskBytes = 0;
        State.RevisionToCompact.ShouldBe(versions > 2 ? Store.Revision : 0);
        _fixture.Apply(Drive.NoSpace(isRaised: false));
    }

    private void CheckEmptied()
    {
        Store.Limits.IsQuotaFixed = true;
        Store.Limits.QuotaBytes = 100;
        _fixture.Apply(Drive.Encode(Txns.Delete("a", "z")));
        Compact(Store.Revision);
        (State.SizeBytes - State.PinnedBytes, _fixture.UsedBytes, State.RevisionToCompact).ShouldBe((0, 0, 0));
        var keyed = WriteEnvelope.AddKey(StringCommands.Delete("a").Span, "key"u8);
        _fixture.Apply(random.Pick<ReadOnlyMemory<byte>>(LeaseRequests.Grant(1, 60), Drive.Auth("user add a"), keyed));
        State.SizeBytes.ShouldBeGreaterThan(State.PinnedBytes);
    }
}
