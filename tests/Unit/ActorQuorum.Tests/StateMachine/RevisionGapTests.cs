using ActorQuorum.BackgroundTasks.Compaction;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Watches;
using Google.Protobuf;
using static ActorQuorum.Tests.StateMachine.StoreHelpers;

namespace ActorQuorum.Tests.StateMachine;

/// <summary>The store has the revisions 1 to 4. Most tests then skip to revision 100.</summary>
[Trait("Kind", "gate")]
public sealed class RevisionGapTests
{
    private static readonly ByteString s_key = ByteString.CopyFromUtf8("k");
    private readonly KeyValueStore _store = new();
    private int _wakeUps;

    public RevisionGapTests()
    {
        _store.Watches.Run = action => action();
        _store.RaiseLevel(1, CommandSet.Current.Levels[CommandKind.SkipRevisions]);
        for (var i = 0; i < 3; i++) Put();
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(4, true)]
    [InlineData(5, false)]
    [InlineData(99, false)]
    [InlineData(100, true)]
    [InlineData(101, true)]
    public void Only_skipped_revisions_are_unreadable(long revision, bool isReadable)
    {
        Skip(100);
        Put();
        var range = new RangeRequest { Key = s_key, Revision = revision };
        var txn = Command.Encode(CommandKind.Txn, new TxnRequest { Success = { new RequestOp { RequestRange = range } } });

        foreach (var store in (KeyValueStore[])[_store, Restore(StateStream.Of(_store))])
        {
            CommandResult[] results =
            [
                store.View.Query(Command.Encode(CommandKind.Range, range)), store.View.Query(txn), store.Apply(1, txn),
                store.View.Query(Command.Encode(CommandKind.HashKV, new HashKVRequest { Revision = revision })),
            ];
            foreach (var result in results) result.Error.ShouldBe(isReadable ? null : Rejection.Compacted.Error);
        }
    }

    [Theory]
    [InlineData(5)]
    [InlineData(99)]
    public void A_watch_from_a_skipped_revision_is_compacted(long from)
    {
        Skip(100);
        using var watch = Open(from);

        watch.Read([], 10, 1000).ShouldBe(WatchState.Compacted);
        watch.CompactedRevision.ShouldBe(100);
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(50, false)]
    [InlineData(50, true)]
    public void A_waiting_watch_is_compacted_when_its_revision_is_skipped(long from, bool isCompacted)
    {
        using var watch = Open(from);
        Read(watch).ShouldBeEmpty();
        watch.TryWait().ShouldBeTrue();

        Skip(100);
        if (isCompacted) Compact(100);
        _store.NotifyPublished();

        _wakeUps.ShouldBe(1);
        watch.Read([], 10, 1000).ShouldBe(WatchState.Compacted);
    }

    [Fact]
    public void Other_watches_continue_across_the_gap()
    {
        using Watch earlier = Open(3), fromNow = Open(0);
        Skip(100);
        Put();
        using var later = Open(100);

        Read(earlier).ShouldBe([3, 4, 101]);
        Read(fromNow).ShouldBe([101]);
        Read(later).ShouldBe([101]);
    }

    [Fact]
    public async Task An_embedded_watch_from_now_continues_across_the_gap()
    {
        var changes = StoreWatch.ReadAsync(
            _store.Watches, new(new(s_key.Memory, default), FromRevision: 0), currentRevision: 4, CancellationToken.None);
        Skip(100);
        Put();

        (await changes.FirstAsync()).Revision.ShouldBe(101);
    }

    [Fact]
    public void A_compaction_at_a_skipped_revision_ends_after_the_gap()
    {
        Skip(100);
        _store.View.Gaps.All.ShouldNotBeEmpty();

        Compact(50);

        _store.Compacted.ShouldBe(100);
        _store.View.Gaps.All.ShouldBeEmpty();
    }

    [Fact]
    public void Skipped_revisions_do_not_count_toward_the_revision_limit()
    {
        Skip(100);
        Skip(200);
        var schedule = new CompactionSchedule(new() { MaxAge = null, MaxRevisions = 9 }, () => _store.Gaps);

        long?[] due = [.. Enumerable.Range(204, 7).Select(revision => schedule.FindDueRevision(default, revision, -1))];

        due.ShouldBe([null, 2, 3, 4, 100, 200, 201]);
    }

    [Fact]
    public void The_oldest_gap_is_compacted_at_the_limit()
    {
        for (var i = 1; i <= RevisionGaps.MaxCount; i++) Skip(i * 100);
        _store.Compacted.ShouldBe(CompactedRevision.None);

        Skip(10_000);

        (_store.Compacted, _store.Gaps.All.Length).ShouldBe((100, RevisionGaps.MaxCount));
        SnapshotFixture.Digest(Restore(StateStream.Of(_store))).ShouldBe(SnapshotFixture.Digest(_store));
    }

    [Fact]
    public void An_alarm_does_not_prevent_the_skip()
    {
        var alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Corrupt, MemberID = 1 };
        Apply(Command.Encode(CommandKind.Alarm, alarm));

        Skip(100);

        _store.Revision.ShouldBe(100);
    }

    [Fact]
    public void A_program_cannot_propose_a_skip() =>
        _store.Commands.Validate(SkipRevisionsCommand.Encode(new(100, 10)), out _).ShouldNotBeNull();

    [Theory]
    [InlineData(0, 1)]
    [InlineData(-1, 10)]
    [InlineData(long.MaxValue, 10)]
    [InlineData(0, long.MaxValue)]
    public void A_malformed_skip_changes_nothing(long target, long fallback)
    {
        _store.Apply(1, SkipRevisionsCommand.Encode(new(target, fallback))).IsSuccess.ShouldBeFalse();
        _store.Revision.ShouldBe(4);
    }

    /// <summary>The first bytes are the format, level, revision, compacted revision, number of keys, number of gaps and the gap.</summary>
    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 50)]
    [InlineData(5, RevisionGaps.MaxCount + 1)]
    [InlineData(6, 0)]
    [InlineData(6, 99)]
    [InlineData(7, 101)]
    public void An_impossible_gap_is_damage(int offset, byte value)
    {
        Skip(100);
        var bytes = StateStream.Of(_store).Bytes;
        bytes[offset] = value;

        Should.Throw<SnapshotDamagedException>(() => Restore(new(bytes)));
    }

    private static long[] Read(Watch watch)
    {
        List<KeyVersion> changes = [];
        watch.Read(changes, 10, 1000).ShouldBe(WatchState.UpToDate);
        return [.. changes.Select(change => change.ModRevision)];
    }

    private Watch Open(long from) => _store.Watches.Open(new(new(s_key.Memory, default)), from, () => _wakeUps++);

    private void Put() => Apply(SnapshotFixture.Put("k", "v"));

    private void Skip(long target) => Apply(SkipRevisionsCommand.Encode(new(target, 10)));

    private void Compact(long revision) => Apply(Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = revision }));

    private void Apply(ReadOnlyMemory<byte> command) => _store.Apply(1, command).Error.ShouldBeNull();
}
