using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Responses;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>While a response is built, its parts and its collected keys must either be small, or be charged to the memory budget.</summary>
internal sealed class ResponseMemory(Random random)
{
    private const int AmpleBytes = 32 << 20;
    private const int ManyKeys = 2500;

    [PropertyTest("response-memory", seeds: 2)]
    public static void The_memory_for_building_a_response_is_small_or_charged_to_the_budget(ulong seed)
    {
        var test = new ResponseMemory(new((int)seed));
        var fixture = IndexFixture.Create(segmentBytes: 1 << 20);
        fixture.Store.Load(Enumerable.Range(0, ManyKeys).Select(key => StringCommands.Put(ValueFixture.Key(key), new('v', 20))));
        if (seed % 2 == 0) fixture.Flush();
        for (var round = 0; round < 100; round++) test.JoinParts();
        for (var round = 0; round < 16; round++) test.Sort(fixture.Store.View.Index);
        test.StopEarly(fixture.Store.View.Index);
        if (seed % 2 == 0) test.ReadPages(fixture);
    }

    private static RangeFields Parse(RequestOp get)
    {
        RangeFields.Read(get.RequestRange.ToByteArray(), out var fields).ShouldBeNull();
        return fields;
    }

    private void JoinParts()
    {
        var operations = random.Pick(1, 20, 20, 1000, 6000);
        var content = new byte[operations > 20 ? random.Pick(0, 0, 2) : random.Pick(0, 100, 20_000)];
        var lostAt = content.Length > 0 && random.OneIn(4) ? random.Next(operations) : -1;
        var memory = new MemoryBudget(random.Pick(0, 40_000, 100_000, AmpleBytes));
        using (var answer = new TxnResponseBuilder(true, operations, 1, memory))
        {
            for (var at = 0; at < operations; at++)
            {
                var heldBytes = answer.PartMemory is null ? 0 : (8L * operations) + (at * content.Length);
                var mostBytes = content.Length == 0 ? heldBytes : 10 * heldBytes;
                Check.InRange(memory.ReservedBytes, heldBytes - (2 * MemoryBudget.SmallBytes), mostBytes);
                answer.Add(TxnOperationKind.Range, false, new(content.Length, at == lostAt ? [] : content));
            }

            var whole = answer.Encode();
            if (lostAt >= 0) (whole.IsWritten, memory.ReservedBytes).ShouldBe((false, 0));
            else if (whole.SizeBytes <= MemoryBudget.SmallBytes || memory.LimitBytes == AmpleBytes) whole.IsWritten.ShouldBeTrue();
        }

        memory.ReservedBytes.ShouldBe(0);
    }

    /// <summary>A write may skip the sorting only if all members still find the same size, and need not remember the answer.</summary>
    private void Sort(KeyIndexRoot index)
    {
        var count = random.Pick(random.Next(150, 250), ManyKeys);
        var get = Txns.Get("k", ValueFixture.Key(count));

        // The largest limit needs a sort buffer of more than MemoryBudget.SmallBytes, and a limit of 2 never does.
        get.RequestRange.Limit = random.Pick(0, 0, 2, 1200);
        get.RequestRange.SortOrder = RangeRequest.Types.SortOrder.Descend;
        var fields = Parse(get);
        var size = RangeResponseBuilder.Encode(index, fields, IKeyReader.Newest, long.MaxValue, null)!.Value.SizeBytes;
        var isLarge = size > MemoryBudget.SmallBytes;
        var isWhole = fields.Limit == 0 || fields.Limit >= count;
        var isQuery = random.OneIn(3);
        var needsWorkRoom = isQuery ? (index.HasFiles && fields.Limit != 2) || isLarge : index.HasFiles && isLarge && isWhole;
        foreach (var roomBytes in (long[])[0, size, AmpleBytes])
        {
            var memory = new MemoryBudget((roomBytes + 5) / 6 * 8);
            var isTooLarge = roomBytes == AmpleBytes && random.OneIn(2);
            var limitBytes = isTooLarge ? size - 1 : size;
            EncodedResponse? answer = null;
            var steps = Drive.CountSteps(
                () => answer = RangeResponseBuilder.Encode(index, fields, IKeyReader.Newest, limitBytes, memory, isQuery));
            var fits = roomBytes == AmpleBytes || (!needsWorkRoom && (!isLarge || roomBytes > 0));
            (answer?.IsWritten).ShouldBe(isTooLarge ? null : fits, $"{get} with {roomBytes} bytes");
            memory.ReservedBytes.ShouldBe(0);
            if (!isQuery) answer?.SizeBytes.ShouldBe(size);
            if (isWhole && isLarge && (isTooLarge || roomBytes == 0)) steps.ShouldBeLessThan(2 * count, "it has sorted in vain");
        }
    }

    private void StopEarly(KeyIndexRoot index)
    {
        var get = Txns.Get("k", "l");
        using (ReadMeter.BeginShared())
            Assert.Throws<LongReadException>(() => Encode(long.MaxValue)).Steps.ShouldBeGreaterThan(ManyKeys, "its next lane must suffice");
        get.RequestRange.Limit = random.Next(1, 10);
        Drive.CountSteps(() => Encode(1000)).ShouldBeLessThan(60);
        if (index.HasFiles) Drive.CountSteps(() => Encode(1000, index.Revision - random.Next(1, 9))).ShouldBeLessThan(100);
        get.RequestRange.MinModRevision = 1;
        Drive.CountSteps(() => Encode(1000)!.Value.IsWritten.ShouldBeTrue()).ShouldBeLessThan(2 * ManyKeys);

        EncodedResponse? Encode(long limitBytes, long revision = IKeyReader.Newest) =>
            RangeResponseBuilder.Encode(index, Parse(get), revision, limitBytes, new(0));
    }

    /// <summary>No budget covers the pass that computes the size, so it may keep only a small page and must reread the others.</summary>
    private void ReadPages(ValueFixture fixture)
    {
        for (var left = 200; left > 0; left--) fixture.Put("m" + random.GetHexString(2000), "");
        fixture.Flush();
        var index = fixture.Store.View.Index;
        var small = Txns.Get("k", ValueFixture.Key(random.Next(220, 250)));
        foreach (var get in (RequestOp[])[small, Txns.Get("k", "l"), Txns.Get("m", "n")])
        {
            var passBytes = fixture.CountReadBytes(
                () => index.AllLayers.ScanNewest(KeyRange.Of(Parse(get).Interval)).ToList().ShouldNotBeEmpty());
            foreach (var order in Enum.GetValues<RangeRequest.Types.SortOrder>())
            {
                get.RequestRange.SortOrder = order;
                var readBytes = fixture.CountReadBytes(() => fixture.Store.View.Query(Drive.Encode(get)).Error.ShouldBeNull());
                (readBytes < 1.95 * passBytes).ShouldBe(get == small, $"{get} reads {readBytes} bytes, and one pass {passBytes}");
            }
        }
    }
}
