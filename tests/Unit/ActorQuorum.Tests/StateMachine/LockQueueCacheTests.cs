using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Values;
using Google.Protobuf;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine;

/// <summary>The requests of a lock's waiters must find the right keys, and must not read the whole queue or the data beside it.</summary>
[Trait("Kind", "gate")]
public sealed class LockQueueCacheTests
{
    private const int Leases = 4;
    private static readonly ByteString s_name = Bytes("orders");

    private readonly ValueFixture _fixture = IndexFixture.Create(segmentBytes: 1 << 20);
    private readonly Random _random = new(1);

    public LockQueueCacheTests()
    {
        for (var lease = 1; lease <= Leases; lease++) Apply(LeaseRequests.Grant(lease, 60, Caller.Process));
    }

    private KeyValueStore Store => _fixture.Store;

    [Theory, AllCombinations]
    public void A_query_returns_the_waiters_that_a_scan_finds(bool hasFiles)
    {
        PutData(LockQueueCache.MaxScannedKeys + 1);
        var waiters = Enumerable.Range(0, 120).Select(_ => Join()).ToList();
        for (var step = 0; step < 60; step++)
        {
            waiters.Add(Join());
            var other = waiters[_random.Next(waiters.Count)];
            var key = other.Key.ToStringUtf8();
            Apply(Do(_random.Next(3) switch { 0 => Delete(key), 1 => Put(key, "data"), _ => Put(key, "new", lease: key[7] - '0') }));
            if (step % 7 == 0) _fixture.Compact();
            if (hasFiles && step % 15 == 0) _fixture.Flush();
            if (hasFiles && step % 30 == 0) _fixture.Merge();

            var page = new RangeRequest { Key = other.Key, RangeEnd = Bytes("orders/g"), Limit = 20, LockName = s_name, KeysOnly = true };
            page.OmitsReaders = step % 2 == 0;
            RangeRequest[] requests = [waiters[_random.Next(waiters.Count)].QueryPosition(), LockWaiter.First(s_name), page];
            foreach (var request in requests)
            {
                var all = Query(new(request) { LockName = ByteString.Empty, Limit = 0 });
                var expected = all.Kvs.Where(found => LockWaiterKey.Matches(s_name, found))
                    .Where(found => !(request.OmitsReaders && LockWaiterKey.IsReader(found.Key.Span))).ToList();
                var actual = Query(request);
                Assert.Equal(expected.Take((int)request.Limit), actual.Kvs);
                (actual.More, actual.Count).ShouldBe((expected.Count > request.Limit, all.Count));
            }
        }
    }

    [Fact]
    public void Joining_and_leaving_a_long_queue_reads_few_keys()
    {
        var waiters = Enumerable.Range(0, 5000).Select(_ => CreateKey()).ToList();
        foreach (var key in waiters) Apply(Do(Put(key.ToStringUtf8(), lease: key[7] - '0')));
        Query(LockWaiter.First(s_name));

        LockWaiter waiter = null!;
        CountSteps(() => waiter = Join()).ShouldBeLessThan(500);
        CountSteps(() => Query(waiter.QueryPosition()).Kvs[1].Key.ShouldBe(waiters[^1])).ShouldBeLessThan(500);
        CountSteps(() => Apply(waiter.LeaveIfBlockedBy(waiters[^1]))).ShouldBeLessThan(10);
        CountSteps(() => Query(LockWaiter.First(s_name)).Kvs[0].Key.ShouldBe(waiters[0])).ShouldBeLessThan(20);
        _fixture.Forks.ShouldBe(0, "no write is expensive");
    }

    [Theory, AllCombinations]
    public void A_free_lock_does_not_read_the_data_beside_it(bool hasFiles)
    {
        PutData(5000);
        if (hasFiles) _fixture.Flush();

        CountSteps(() => Query(Join().QueryPosition()).Kvs.ShouldHaveSingleItem()).ShouldBeLessThan(1000);
    }

    [Fact]
    public void An_older_view_reports_the_revision_of_the_newer_waiters_that_it_returns()
    {
        PutData(LockQueueCache.MaxScannedKeys + 1);
        var first = Join();
        var older = Store.View;
        Apply(LockWaiter.Leave(first.Key, first.CreateRevision));
        Query(first.QueryPosition()).Kvs.ShouldBeEmpty();

        var keys = older.Query(Command.Encode(CommandKind.Range, first.QueryPosition()));
        var values = older.Query(Command.Encode(CommandKind.Range, LockWaiter.First(s_name)));

        (keys.Revision, RangeResponse.Parser.ParseFrom(keys.Payload.Span).Kvs.Count).ShouldBe((Store.Revision, 0));
        values.Revision.ShouldBe(older.Revision);
    }

    private static long CountSteps(Action action)
    {
        var spent = 0L;
        using var meter = ReadMeter.Begin(0, steps => spent = steps);
        action();
        return spent;
    }

    private void PutData(int count)
    {
        foreach (var numbers in Enumerable.Range(0, count).Chunk(100))
            Apply(Do([.. numbers.Select(number => Put($"orders/f{number}"))]));
    }

    private ByteString CreateKey()
    {
        var sharing = _random.Next(3) == 0 ? LockSharing.AmongReaders : LockSharing.Exclusive;
        return LockWaiter.CreateKey(s_name, _random.Next(Leases) + 1, LockWaiterKey.CreateSuffix(_random.Next(), sharing));
    }

    private LockWaiter Join()
    {
        var key = CreateKey();
        Apply(LockWaiter.Join(s_name, key, lease: key[7] - '0', Bytes("holder"), isPatient: false));
        return new(s_name, key, Store.Revision);
    }

    private RangeResponse Query(RangeRequest request) =>
        RangeResponse.Parser.ParseFrom(Store.View.Query(Command.Encode(CommandKind.Range, request)).Payload.Span);

    private void Apply(TxnRequest txn) => Apply(Command.Encode(CommandKind.Txn, txn));

    private void Apply(ReadOnlyMemory<byte> command) => _fixture.Apply(command)!.Error.ShouldBeNull();
}
