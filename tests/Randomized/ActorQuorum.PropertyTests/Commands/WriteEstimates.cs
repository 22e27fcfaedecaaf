using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>Estimates of a write's memory and time must cover it, must spare harmless writes, and must be cheap themselves.</summary>
internal sealed class WriteEstimates(Random random)
{
    private const int Keys = 6000;

    [PropertyTest("write-estimates", seeds: 2)]
    public static void Estimates_of_a_write_cover_its_cost_and_are_cheap(ulong seed)
    {
        var test = new WriteEstimates(new((int)seed));
        var store = new KeyValueStore().Load(Enumerable.Range(0, Keys).Select(key => StringCommands.Put(ValueFixture.Key(key), "")));
        store.Load(Enumerable.Range(0, 100).Select(key => StringCommands.Put($"v{key}", new('v', 80_000))));
        for (var round = 0; round < 60; round++)
        {
            test.CheckGrowth();
            test.CheckSwap();
            test.CheckDelete();
            test.CheckEffort(store.View);
            if (round < 6) test.CheckLongKeys(store.View);
        }

        test.CheckFiles();
    }

    private void CheckGrowth()
    {
        var puts = Enumerable.Range(0, random.Pick(0, 1, 2, 100)).Select(key => Txns.Put($"{key}", new('v', random.Next(50)))).ToList();
        var deletes = random.Few(2, () => Txns.Delete(new('z', random.Pick(1, 2000))));
        var hasConflict = puts.Count > 0 && random.OneIn(4);
        if (hasConflict) puts.Add(puts[0]);
        var command = Drive.Encode(Txns.Nested([.. puts, .. deletes]));
        var store = new KeyValueStore().Load();
        store.Apply(1, command).IsSuccess.ShouldBe(!hasConflict);
        RequestCost.NeedsSpace(command).ShouldBe(store.Space.SizeBytes > 0);
        var mostBytes = command.Length < 1100 ? 40_000 : puts.Count == 0 ? 0 : command.Length + (300 * puts.Count);
        CommandGrowth.GetMaxBytes(command).ShouldBeInRange(store.Space.SizeBytes, mostBytes);
        TxnFields.Parse(command[Command.PrefixBytes..], out var txn).ShouldBeNull();
        txn.ConflictCheckBytes.ShouldBe(puts.Count + deletes.Length > 1 ? TxnConflicts.BytesPerPut * puts.Count : 0);

        // The same bytes mean something else in a command of another kind.
        var other = Command.Encode(CommandKind.Compact, command.Span[Command.PrefixBytes..], default);
        (RequestCost.NeedsSpace(other), RequestCost.NeedsEstimate(other)).ShouldBe((false, false));
        RequestCost.NeedsSpace(new byte[random.Next(3)]).ShouldBeTrue();
    }

    /// <summary>Locks depend on small transactions, so those must not wait for an estimate.</summary>
    private void CheckSwap()
    {
        var reads = random.Few(4, () => random.Pick(Txns.Get("a"), Txns.Delete("a", "", wantsPrevious: true)));
        var others = random.Few(1, () => random.Pick(Txns.Get("a", "b"), Txns.Get("a", "", 1), Txns.Delete("a", "b"), Txns.Nested()));
        var command = Drive.Encode(Txns.Nested([Txns.Put("z"), .. reads, .. others]));
        RequestCost.NeedsEstimate(command).ShouldBe(reads.Length > 2 || others.Length > 0);
    }

    private void CheckDelete()
    {
        var count = random.Pick(0, 1, 2, 16, 17);
        var keyBytes = random.Pick(10, 4096, 4097);
        var store = new KeyValueStore().Load(LeaseRequests.Grant(1, 60));
        store.Load(Enumerable.Range(0, count).Select(key => StringCommands.Put(ValueFixture.Text($"{key}", keyBytes), "", 1)));
        var result = store.Begin(1, random.Pick(LeaseRequests.Revoke(1), Drive.Encode(Txns.Delete("<", "="))));
        (result is not null).ShouldBe(count <= (keyBytes > 4096 ? 1 : 16), "only small deletes run on the shared thread");
        store.Finish(result)!.Error.ShouldBeNull();
        store.View.Keys.Live.ShouldBe(0);
    }

    /// <summary>The estimate runs on the shared thread, so it must end at the first limit.</summary>
    private void CheckEffort(KeyValueView view)
    {
        var page = Txns.Get("k", "l");
        page.RequestRange.Limit = random.Next(4200, Keys);
        var heavy = random.Pick(page, Txns.Get("k", "l"), Txns.Delete("k", "l"), Txns.Get("v", "w"), Txns.Get("k", "l", Keys));
        var txn = Txns.Nested([.. Enumerable.Repeat(heavy, random.Next(1, 5))]);
        Drive.CountSteps(() => view.IsExpensiveWrite(Drive.Encode(txn)).ShouldBeTrue()).ShouldBeLessThan(60);
        view.IsExpensiveWrite(Command.Encode(CommandKind.Compact, txn.RequestTxn)).ShouldBeFalse();
        var count = random.Pick(100, 4200);
        page.RequestRange.CountOnly = true;
        var light = random.Pick(Txns.Put("a"), page);
        if (random.OneIn(4)) view.IsExpensiveWrite(Drive.Encode(Txns.Nested([.. Enumerable.Repeat(light, count)]))).ShouldBe(count > 4096);
    }

    private void CheckLongKeys(KeyValueView view)
    {
        var key = new string('x', random.Pick(1000, 33_000));
        var txn = random.OneIn(2)
            ? Txns.Nested([.. Enumerable.Repeat(Txns.Delete(key), 130)])
            : Txns.Nested([.. Enumerable.Repeat(Txns.Version(key, default, 0), 130)], []);
        view.IsExpensiveWrite(Drive.Encode(txn)).ShouldBe(130 * key.Length > 4 << 20);
    }

    private void CheckFiles()
    {
        var fixture = IndexFixture.Create();
        fixture.Fill(random.Next(20, 50), valueBytes: 10);
        fixture.Flush();
        var deletes = Drive.Encode(Txns.Nested([.. Enumerable.Range(0, 130).Select(key => Txns.Delete(ValueFixture.Key(key)))]));
        using var reads = DiskReads.Forbid();
        fixture.Store.View.IsExpensiveWrite(deletes).ShouldBeFalse();
        fixture.Store.View.IsExpensiveWrite(Drive.Encode(Txns.Nested(Txns.Get("k", "l")))).ShouldBeTrue();
        foreach (var target in Enum.GetValues<RangeRequest.Types.SortTarget>())
        {
            var page = Txns.Get("k", "l", random.Pick(0, 2));
            page.RequestRange.Limit = random.Next(1, 10);
            page.RequestRange.SortTarget = target;
            fixture.Store.View.IsExpensiveWrite(Drive.Encode(Txns.Nested(page))).ShouldBeTrue();
        }
    }
}
