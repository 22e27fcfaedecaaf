using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>
/// Sends a request to a store without limits, and then to stores whose limits are near the size of the response. Only the cluster-wide
/// limit may change the effect: a member's own budget may only withhold the response, and must get its memory back.
/// </summary>
internal sealed class ResponseLimits(Random random)
{
    private readonly int _keys = random.Pick(4, 12, 40, 1200);

    [PropertyTest("response-limits", seeds: 4)]
    public static void A_members_memory_budget_never_changes_the_effect_of_a_command(ulong seed)
    {
        var random = new Random((int)seed);
        for (var round = 0; round < 12; round++) new ResponseLimits(random).Run();
    }

    private void Run()
    {
        var valueBytes = random.Pick(30_000, 300_000) / _keys;
        var values = Enumerable.Range(0, _keys).Select(_ => ValueFixture.Text($"{random.Next(500)}", random.Next(valueBytes))).ToList();
        var log = values.Select((value, key) => StringCommands.Put(ValueFixture.Key(key), value)).ToList();
        var store = new KeyValueStore().Load(log);
        for (var step = 0; step < 25; step++)
        {
            CheckOrder(store, values);
            var isQuery = random.OneIn(2);
            var operation = isQuery ? PickRange() : PickWrite();
            while (random.OneIn(2)) operation = Txns.Nested([.. random.Few(1, PickRange), operation, .. random.Few(2, PickRange)]);
            CheckLimits(log, operation, isQuery);
        }
    }

    private void CheckOrder(KeyValueStore store, List<string> values)
    {
        var get = Txns.Get("k", "l");
        var limit = 1 + random.Next(random.Pick(4, _keys));
        var skipped = random.Next(3);
        get.RequestRange.Limit = limit;
        get.RequestRange.MinModRevision = 2 + skipped;
        get.RequestRange.SortTarget = RangeRequest.Types.SortTarget.Value;
        get.RequestRange.SortOrder = random.Pick(RangeRequest.Types.SortOrder.None, RangeRequest.Types.SortOrder.Ascend);
        var answer = RangeResponse.Parser.ParseFrom(store.View.Query(Drive.Encode(get)).Payload.Span);
        var expected = Enumerable.Range(0, _keys).Skip(skipped).OrderBy(key => values[key], StringComparer.Ordinal).Take(limit);
        answer.Kvs.Select(found => found.Key.ToStringUtf8()).SequenceEqual(expected.Select(ValueFixture.Key)).ShouldBeTrue($"{get}");
        answer.More.ShouldBe(limit + skipped < _keys);
    }

    private void CheckLimits(List<ReadOnlyMemory<byte>> log, RequestOp operation, bool isQuery)
    {
        var request = Drive.Encode(operation);
        var free = new KeyValueStore().Load(log);
        var before = (free.Revision, free.Index.Live);
        var whole = Send(free);
        var after = (free.Revision, free.Index.Live);
        var size = whole.Payload.Length;
        whole.Error.ShouldBeNull();

        // The limit of a request keeps one value far below that of an answer.
        var isOneValue = operation is { RequestPut: not null } or { RequestRange.RangeEnd.IsEmpty: true };
        var isTooLarge = !isOneValue && size > 10_000 && random.OneIn(3);
        var memory = new MemoryBudget(random.Pick(0, size, size * 2, size * 3, 64 << 20));
        var limited = new KeyValueStore(isTooLarge ? size * 8L / 10 : size, memory: memory).Load(log);
        var busyBytes = random.OneIn(4) ? memory.MaxBytes : 0;
        memory.TryReserve(busyBytes).ShouldBeTrue();
        var isAwaited = isQuery || !random.OneIn(4);
        var result = Send(limited, isAwaited);

        memory.ReservedBytes.ShouldBe(busyBytes);
        (limited.Revision, limited.Index.Live).ShouldBe(isTooLarge ? before : after);
        var roomBytes = memory.MaxBytes - busyBytes;
        var hasWorkRoom = !isQuery || _keys < 100 || roomBytes > 32 << 20;
        if (isTooLarge && hasWorkRoom) result.Error.ShouldBe(Rejection.ResponseTooLarge.Error);
        else if (!isAwaited) result.Error.ShouldBeNull();
        else if (result.IsSuccess || (hasWorkRoom && size <= MemoryBudget.SmallBytes) || roomBytes > 32 << 20) result.ShouldEqual(whole);
        else if (!isQuery) result.Error.ShouldBe(Rejection.ResponseLost.Error);
        else if (hasWorkRoom && size > memory.MaxBytes) result.Error!.ShouldContain("but this member has memory for");
        else if (hasWorkRoom && size * 2 < memory.MaxBytes) result.Error.ShouldBe(Rejection.NoMemory.Error);
        ((long)result.Payload.Length).ShouldBeLessThanOrEqualTo(Math.Max(roomBytes, MemoryBudget.SmallBytes));

        // A txn holds its parts while it joins them.
        if (operation.RequestTxn is not null) (2L * (result.Payload.Length - MemoryBudget.SmallBytes)).ShouldBeLessThanOrEqualTo(roomBytes);

        CommandResult Send(KeyValueStore store, bool hasCaller = true) =>
            isQuery ? store.View.Query(request) : store.Finish(store.Begin(1, request, hasCaller))!;
    }

    private string PickKey() => ValueFixture.Key(random.Next(random.Pick(2, _keys)));

    private RequestOp PickWrite() =>
        random.OneIn(2) ? Txns.Put(PickKey(), "", !random.OneIn(4)) : Txns.Delete(PickKey(), random.Pick("", "l", "l"), !random.OneIn(4));

    private RequestOp PickRange()
    {
        var get = Txns.Get(PickKey(), random.Pick("", "l", "l"), random.Pick(0, 0, _keys));
        get.RequestRange.Limit = random.Pick(0, 2, _keys / 2);
        get.RequestRange.KeysOnly = random.OneIn(5);
        get.RequestRange.SortOrder = (RangeRequest.Types.SortOrder)random.Pick(0, 0, 2);
        get.RequestRange.SortTarget = (RangeRequest.Types.SortTarget)random.Pick(0, 0, 3, 4);
        return get;
    }
}
