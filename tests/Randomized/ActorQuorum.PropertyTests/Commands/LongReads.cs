using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>
/// A large read must leave the shared thread and respect the memory budget, while a small one needs neither. A compaction in the middle of
/// a read must not change its result.
/// </summary>
internal sealed class LongReads(Random random)
{
    private const string Journal = "akka-persistence/";

    [PropertyTest("long-reads", seeds: 2)]
    public static void A_long_read_respects_the_budget_and_is_unchanged_by_a_compaction(ulong seed)
    {
        var test = new LongReads(new((int)seed));
        test.ReadLists(isLarge: false);
        test.ReadLists(isLarge: true);
        test.ReadLongKeys();
        test.ReadDuringCompactions();
    }

    private static ReadOnlyMemory<byte> EncodeHash(long revision) =>
        Command.Encode(CommandKind.HashKV, new HashKVRequest { Revision = revision });

    private void ReadLists(bool isLarge)
    {
        var count = isLarge ? random.Next(2000, 2500) : random.Next(1, 30);
        var memory = new MemoryBudget(64 << 20);
        var ids = Enumerable.Range(0, count).Select(number => long.MaxValue - number).ToList();
        var store = new KeyValueStore(memory: memory).Load(ids.Select(id => LeaseRequests.Grant(id, 60)));
        store.Load(Enumerable.Range(0, count).Select(key => StringCommands.Put(ValueFixture.Key(key), $"{random.Next()}", ids[0])));
        store.Load(StringCommands.Put("v0", ""), StringCommands.Put("v1", new('v', 200 * count)));
        var sorted = Txns.Get("k", "l");
        sorted.RequestRange.Limit = 400;
        sorted.RequestRange.KeysOnly = true;
        sorted.RequestRange.SortOrder = RangeRequest.Types.SortOrder.Descend;
        sorted.RequestRange.SortTarget = RangeRequest.Types.SortTarget.Value;
        var wide = Txns.Nested([.. Enumerable.Repeat(Txns.Get(new('m', 20)), 2 * count)]);
        RequestOp[] reads = [Txns.Get("k", "l"), Txns.Get("k", "l", count), Txns.Get("v", "w"), Txns.Nested(Txns.Get("v1")), sorted, wide];
        foreach (var query in reads.Select(read => Drive.Encode(read)).Append(LeaseRequests.All()).Append(LeaseRequests.Keys(ids[0])))
        {
            IsShort(() => store.View.Query(query)).ShouldBe(!isLarge);
            CheckBudget(store, query, needsMemory: isLarge);
        }

        var unused = Drive.Encode(Txns.Else([.. Enumerable.Repeat(Txns.Put("m"), 2 * count)]));
        IsShort(() => store.View.Query(unused)).ShouldBe(!isLarge);
        IsShort(() => store.View.RejectIfExcessive(unused)).ShouldBe(!isLarge);
        IsShort(() => store.View.Query(StringCommands.Get("v1"))).ShouldBeTrue("a get must not wait behind long reads");
    }

    private static bool IsShort(Func<CommandResult?> read) => ValueReader.TryAtOnce(read, run => run() ?? new object(), out _) is not null;

    private static void CheckBudget(KeyValueStore store, ReadOnlyMemory<byte> query, bool needsMemory)
    {
        var memory = store.Limits.Memory;
        store.View.Query(query).Error.ShouldBeNull();
        memory.TryReserve(memory.MaxBytes).ShouldBeTrue("a read has kept memory");
        store.View.Query(query).Error.ShouldBe(needsMemory ? Rejection.NoMemory.Error : null);
        memory.Return(memory.MaxBytes);
        memory.ReservedBytes.ShouldBe(0);
    }

    /// <summary>A scan holds blocks of the index, even if its answer is small.</summary>
    private void ReadLongKeys()
    {
        var fixture = IndexFixture.Create();
        fixture.Apply(LeaseRequests.Grant(1, 60));
        foreach (var keyBytes in (int[])[random.Next(10_000, 50_000), random.Next(400_000, 500_000)])
        {
            fixture.Put("a", "");
            fixture.Put("z" + random.GetHexString(keyBytes), "");
            fixture.Flush();
            var range = Txns.Get("a", "b");
            ReadOnlyMemory<byte>[] scans = [Drive.Encode(range), Drive.Encode(Txns.Nested(range)), EncodeHash(0), LeaseRequests.Keys(1)];
            range.RequestRange.CountOnly = true;
            ReadOnlyMemory<byte>[] lookups = [Drive.Encode(range), StringCommands.Get("a"), LeaseRequests.All()];
            foreach (var query in scans) CheckBudget(fixture.Store, query, needsMemory: keyBytes > 100_000);
            foreach (var query in lookups) CheckBudget(fixture.Store, query, needsMemory: false);
        }
    }

    private void ReadDuringCompactions()
    {
        var store = new KeyValueStore().Load();
        for (var step = 0; step < 200; step++)
        {
            var first = store.Revision;
            for (var i = 0; i < 12; i++) store.Load(StringCommands.Put(random.Pick("a", Journal, "b") + random.Next(3), $"{step}"));
            var (key, end, hasJournal) = random.Pick(("a", "c", true), ($"{Journal}0", $"{Journal}9", true), ("b", "c", false));
            var revision = random.OneIn(6) ? 0 : first + random.Next(12);
            var get = Txns.Get(key, end, revision);
            var query = Drive.Encode(random.OneIn(2) ? get : Txns.Nested(Txns.Get("a", "c"), get, get));
            var compaction = new CompactionRequest { Revision = first + random.Next(1, 13) };
            var kind = random.Pick(CommandKind.Compact, CommandKind.CompactJournals);
            var isLost = revision > 0 && revision < compaction.Revision && (hasJournal || kind == CommandKind.Compact);
            var view = store.View;
            var expected = view.Query(query);
            expected.Error.ShouldBeNull();
            var result = Drive.Interrupt(() => view.Query(query), random.Next(12), Compact);
            if (!isLost || result.Error != Rejection.Compacted.Error) result.ShouldEqual(expected);
            Compact();
            view.Query(query).ShouldEqual(isLost ? Rejection.Compacted.At(view.Revision) : expected);
            view.Query(EncodeHash(revision)).IsSuccess.ShouldBe(revision == 0 || revision >= compaction.Revision);

            void Compact() => store.Apply(1, Command.Encode(kind, compaction));
        }
    }
}
