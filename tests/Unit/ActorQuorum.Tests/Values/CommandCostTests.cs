using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.Stores;
using ActorQuorum.Tests.StateMachine.Transactions;
using static ActorQuorum.Etcd.RangeRequest.Types;

namespace ActorQuorum.Tests.Values;

/// <summary>Tests the cost of a small command that touches a lot of stored data.</summary>
public sealed class CommandCostTests
{
    private const int Keys = 100;
    private const int ValueBytes = 100_000;

    [Fact]
    public void Keeping_values_reads_writes_and_allocates_none_of_them()
    {
        var fixture = new ValueFixture();
        fixture.Fill(Keys, ValueBytes);
        var (value, written) = (fixture.Get(ValueFixture.Key(7)), fixture.Files.WrittenBytes);
        var (command, read) = (KeepAll(), fixture.Files.ReadBytes);

        Allocated(() => fixture.Apply(command)!.Error.ShouldBeNull()).ShouldBeLessThan(2 * ValueBytes);
        fixture.Values.WriteBuffer.WriteAll();

        (fixture.Files.ReadBytes, fixture.Files.WrittenBytes).ShouldBe((read, written));
        (fixture.Find(ValueFixture.Key(7)).Version, fixture.Get(ValueFixture.Key(7))).ShouldBe((2, value));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_kept_value_outlives_its_first_version_and_its_file(bool isKeptDuringThePass)
    {
        var fixture = new ValueFixture();
        for (var i = 0; i < Keys; i++)
        {
            fixture.Put(ValueFixture.Key(i), ValueFixture.Text($"{i}"));
            fixture.Put("garbage", ValueFixture.Text("garbage"));
        }

        // The first versions are still in memory, unless the pass begins first.
        if (!isKeptDuringThePass) fixture.Apply(KeepAll())!.Error.ShouldBeNull();
        fixture.Values.WriteBuffer.WriteAll();
        fixture.Compact();
        var steps = 0;
        fixture.Reclaim(betweenSteps: () =>
        {
            if (!isKeptDuringThePass || ++steps % 20 != 0) return;
            fixture.Apply(KeepAll())!.Error.ShouldBeNull();
            fixture.Compact();
        }).RetiredFiles.ShouldBePositive();
        fixture.Restart();

        for (var i = 0; i < Keys; i++) fixture.Get(ValueFixture.Key(i)).ShouldBe(ValueFixture.Text($"{i}"));
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 0)]
    [InlineData(true, 3)]
    [InlineData(false, 40)]
    public void Sorting_by_value_gives_the_order_of_the_bytes_and_reads_each_value_few_times(bool isAscending, int limit)
    {
        var (fixture, random) = (new ValueFixture(), new Random(5));
        var values = Enumerable.Range(0, 1000).ToDictionary(
            ValueFixture.Key, _ => new string('x', 100) + new string(random.GetItems<char>("\0ab", random.Next(14))));
        foreach (var (key, value) in values) fixture.Put(key, value);
        fixture.Values.WriteBuffer.WriteAll();
        var request = new RangeRequest
        {
            Key = Txns.Bytes("k"), RangeEnd = Txns.Bytes("l"), SortTarget = SortTarget.Value, Limit = limit, KeysOnly = true,
            SortOrder = isAscending ? SortOrder.Ascend : SortOrder.Descend,
        };

        var answer = RangeResponse.Parser.ParseFrom(fixture.Store.View.Query(Command.Encode(CommandKind.Range, request)).Payload.Span);

        var sorted = isAscending
            ? values.OrderBy(pair => pair.Value, StringComparer.Ordinal)
            : values.OrderByDescending(pair => pair.Value, StringComparer.Ordinal);
        answer.Kvs.Select(entry => entry.Key.ToStringUtf8()).ShouldBe(sorted.Select(pair => pair.Key).Take(limit == 0 ? 1000 : limit));
        fixture.Files.ReadSizes.Count.ShouldBeLessThan(2 * values.Count);
        fixture.Memory.ReservedBytes.ShouldBe(0);
    }

    [Fact]
    public void A_member_that_builds_no_response_sorts_nothing()
    {
        var fixture = new ValueFixture();
        fixture.Fill(Keys);
        var get = Txns.Get("k", "l");
        (get.RequestRange.SortTarget, get.RequestRange.SortOrder) = (SortTarget.Value, SortOrder.Ascend);

        fixture.Store.Begin(fixture.Index + 1, Command.Encode(CommandKind.Txn, Txns.Do(Txns.Put("a"), get)), isAwaited: false)
            .ShouldNotBeNull();

        fixture.Files.ReadBytes.ShouldBe(0);
    }

    [Fact]
    public void Deleting_in_a_transaction_takes_little_more_than_the_tombstones()
    {
        const int SmallKeys = 50_000;
        var fixture = new ValueFixture();
        foreach (var numbers in Enumerable.Range(100_000, SmallKeys).Chunk(100))
            fixture.Apply(Command.Encode(CommandKind.Txn, Txns.Do([.. numbers.Select(number => Txns.Put($"k{number}"))])));

        // The put comes first, so the changes of the revision must be sorted.
        var command = Command.Encode(CommandKind.Txn, Txns.Do(Txns.Put("z"), Txns.Delete("k", "l")));

        (Allocated(() => fixture.Apply(command)!.Error.ShouldBeNull()) / SmallKeys).ShouldBeLessThan(150);
        fixture.Store.View.Index.Live.ShouldBe(1);
    }

    [Fact]
    public void A_processor_that_collects_a_range_keeps_few_values_in_memory()
    {
        ValueFixture fixture = null!;
        var (reread, lengths) = (0L, 0L);
        fixture = new ValueFixture(processors: new([KeyValuePair.Create<string, ProcessorHandler>("collect", Collect)]));
        fixture.Fill(Keys, ValueBytes);

        fixture.Apply(ProcessFields.Encode("collect", default))!.Error.ShouldBeNull();

        lengths.ShouldBe(Keys * ValueBytes);
        reread.ShouldBeGreaterThan((Keys * ValueBytes) - ProcessorTransaction.KeptReadBytes - (3 * ValueBytes));
        fixture.Get("last").ShouldBe(fixture.Get(ValueFixture.Key(Keys - 1)));

        Bytes Collect(ProcessorTransaction store, Bytes payload)
        {
            var all = store.Range(StoreRange.StartingWith("key")).ToList();
            GC.Collect();
            var before = fixture.Files.ReadBytes;
            lengths = all.Sum(pair => pair.Value.Span.Length);
            reread = fixture.Files.ReadBytes - before;
            store.Put("last", all[^1].Value);
            return default;
        }
    }

    private static ReadOnlyMemory<byte> KeepAll() => Command.Encode(CommandKind.Txn, Txns.Do(
    [
        .. Enumerable.Range(0, Keys).Select(ValueFixture.Key)
            .Select(key => new RequestOp { RequestPut = new() { Key = Txns.Bytes(key), IgnoreValue = true } }),
    ]));

    private static long Allocated(Action action)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }
}
