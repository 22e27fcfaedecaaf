using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Values;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine;

/// <summary>Checks which watches on a lock's queue a release wakes. Each lease stands for one process.</summary>
[Trait("Kind", "gate")]
public sealed class DeferredLockWatchTests
{
    private const int Leases = 4;

    private readonly ValueFixture _fixture = new(ValueFixture.Options with { CacheBytes = 1 << 20 });
    private readonly KeyValueStore _store;
    private readonly List<long> _woken = [];
    private long _lastNumber;

    public DeferredLockWatchTests()
    {
        _store = _fixture.Store;
        _store.Watches.Run = action => action();
        for (var lease = 1; lease <= Leases; lease++) Apply(LeaseRequests.Grant(lease, 60, Caller.Process));
    }

    [Fact]
    public void A_release_wakes_only_the_releaser_and_the_next_holder_which_then_reads_all_earlier_deletes()
    {
        var queue = JoinAll();
        var watches = queue.ConvertAll(Wait);

        Leave(queue[0]);
        _woken.ShouldBe([1, 2], ignoreOrder: true);
        Leave(queue[1]);
        Leave(queue[2]);

        _woken.Skip(2).ShouldBe([3, 4]);
        Read(watches[3]).ShouldBe(queue[..3].Select(waiter => waiter.Key.ToStringUtf8()));
    }

    [Fact]
    public void The_next_holder_is_found_in_an_SSTable_although_newer_waiters_are_in_the_memtable()
    {
        var holder = Join(1, LockSharing.Exclusive);
        var next = Join(2, LockSharing.Exclusive);
        _store.Files.SealIndex();
        _fixture.Flush();
        Wait(next);
        Wait(Join(3, LockSharing.Exclusive));

        Leave(holder);

        _woken.ShouldContain(2);
    }

    [Fact]
    public void A_waiter_is_woken_when_its_own_key_is_deleted()
    {
        var queue = JoinAll();
        queue.ForEach(waiter => Wait(waiter));

        Leave(queue[2]);

        _woken.ShouldBe([1, 3], ignoreOrder: true);
    }

    [Theory]
    [InlineData("semaphore")]
    [InlineData("reader")]
    [InlineData("data")]
    [InlineData("nested lock")]
    public void A_first_key_that_is_no_exclusive_holder_defers_nothing(string kind)
    {
        var holder = Join(1, LockSharing.Exclusive);
        if (kind == "data") Apply(Do(Put("name/data")));
        else if (kind == "nested lock") Apply(Do(Put("name/a/2", lease: 2)));
        else Join(2, kind == "reader" ? LockSharing.AmongReaders : new(MaxHolders: 2, IsReader: false));
        Wait(Join(3, LockSharing.AmongReaders));

        Leave(holder);

        _woken.ShouldBe([3]);
    }

    [Fact]
    public void A_deferred_watch_reports_no_progress_before_it_has_read_its_changes()
    {
        var queue = JoinAll();
        var watch = Wait(queue[3]);
        Leave(queue[0]);

        _store.Watches.GetProgress(watch).ShouldBeNull();

        _woken.ShouldBe([4]);
        Read(watch).Count.ShouldBe(1);
    }

    [Fact]
    public void A_deferred_watch_does_not_keep_a_compaction_waiting()
    {
        var queue = JoinAll();
        var watch = Wait(queue[3]);
        Leave(queue[0]);

        _store.Watches.FindRevisionReadByAll().ShouldBe(0);
        _woken.ShouldBe([4]);
        Read(watch).Count.ShouldBe(1);
        watch.TryWait().ShouldBeTrue();

        _store.Watches.FindRevisionReadByAll().ShouldBe(_store.View.Revision);
    }

    [Fact]
    public void A_watch_is_deferred_for_a_limited_number_of_revisions()
    {
        var queue = JoinAll();
        var watch = Wait(queue[3]);
        Leave(queue[0]);

        for (var i = 1; i < DeferredLockWatches.MaxRevisions; i++) Apply(Do(Put("other")));
        _woken.ShouldBeEmpty();
        Apply(Do(Put("other")));

        _woken.ShouldBe([4]);
        Read(watch).Count.ShouldBe(1);
    }

    [Fact]
    public void A_release_that_is_not_published_yet_is_not_deferred()
    {
        var queue = JoinAll();
        var watch = Wait(queue[1]);

        _store.Apply(1, Command.Encode(CommandKind.Txn, LockWaiter.Leave(queue[0].Key, queue[0].CreateRevision)));
        _store.Watches.GetProgress(_store.Watches.Open(watch.Options, from: 0, static () => { }));

        _woken.ShouldBe([2]);
    }

    [Theory]
    [InlineData("name/g", "")]
    [InlineData("name/g", "other/4")]
    [InlineData("name/g", "4")]
    [InlineData("name/2", "name/4")]
    [InlineData("name/g\04", "")]
    public void A_release_wakes_a_watch_that_names_no_waiter_of_exactly_its_range(string rangeEnd, string prefix)
    {
        var queue = JoinAll();
        var watch = Wait(lease: 4, new(new(Bytes("name/-").Memory, Bytes(rangeEnd).Memory), 0) { WaiterPrefix = Bytes(prefix) });

        Leave(queue[0]);

        _woken.ShouldBe([4]);
        Read(watch).ShouldBe([queue[0].Key.ToStringUtf8()]);
    }

    private static List<string> Read(Watch watch)
    {
        List<KeyVersion> changes = [];
        watch.Read(changes, int.MaxValue, long.MaxValue).ShouldBe(WatchState.UpToDate);
        return changes.ConvertAll(change => Encoding.UTF8.GetString(change.Key));
    }

    private List<LockWaiter> JoinAll() => [.. Enumerable.Range(1, Leases).Select(lease => Join(lease, LockSharing.Exclusive))];

    private LockWaiter Join(long lease, LockSharing sharing)
    {
        var key = LockWaiter.CreateKey(Bytes("name"), lease, LockWaiterKey.CreateSuffix(++_lastNumber, sharing));
        Apply(LockWaiter.Join(Bytes("name"), key, lease, value: Bytes(""), isPatient: false));
        return new(Bytes("name"), key, _store.View.Revision);
    }

    private Watch Wait(LockWaiter waiter) => Wait(waiter.Key["name/".Length] - '0', waiter.WatchQueue(fromRevision: 0));

    private Watch Wait(long lease, StoreWatchRequest request)
    {
        var watch = _store.Watches.Open(
            new(request.Keys) { SkipsCreates = true }, from: 0, () => _woken.Add(lease), waiterPrefix: request.WaiterPrefix);
        watch.TryWait().ShouldBeTrue();
        return watch;
    }

    private void Leave(LockWaiter waiter) => Apply(LockWaiter.Leave(waiter.Key, waiter.CreateRevision));

    private void Apply(TxnRequest txn) => Apply(Command.Encode(CommandKind.Txn, txn));

    private void Apply(ReadOnlyMemory<byte> command)
    {
        _store.Apply(1, command).IsSuccess.ShouldBeTrue();
        _store.NotifyPublished();
    }
}
