using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>
/// Repeats one operation in a transaction until its work is somewhat below or above a limit. Expensive transactions must leave the shared
/// thread, excessive ones must be rejected, and cheap ones must do neither.
/// </summary>
internal sealed class TransactionCost(Random random)
{
    private const int LargeBytes = 512 << 10;
    private const int LargeKeys = 12;
    private const int OldVersions = 3000;

    private static readonly string s_large = new('v', LargeBytes);

    private readonly KeyValueStore _store = new();
    private readonly int _smallKeys = random.Next(4200, 6000);

    [PropertyTest("transaction-cost", seeds: 3)]
    public static void Only_expensive_transactions_leave_the_shared_thread_or_are_rejected(ulong seed) =>
        new TransactionCost(new((int)seed)).Run();

    private void Run()
    {
        _store.Load(Enumerable.Range(0, _smallKeys).Select(key => StringCommands.Put(ValueFixture.Key(key), "")));
        _store.Load(Enumerable.Range(0, LargeKeys).Select(key => StringCommands.Put($"v{key}", s_large)));
        _store.Load(Enumerable.Repeat(StringCommands.Put("h", ""), OldVersions + 1));
        var allowed = new Work(1_000_000 + (4 * _smallKeys), (1L << 30) + (4 * LargeKeys * LargeBytes));
        for (var step = 0; step < 300; step++)
        {
            if (random.OneIn(3)) CheckRefusal(PickPart(), allowed);
            else CheckThread(PickPart(), new(4096, 4 << 20));
            CheckWidth();
        }

        CheckLoadedKeys();
    }

    /// <summary>To cut a sorted or old range of a write, each member loads keys from its files. They must fit into the quota.</summary>
    private void CheckLoadedKeys()
    {
        var fixture = IndexFixture.Create();
        fixture.Store.Limits.QuotaBytes = 20_000;
        for (var key = 0; key < 60; key++) fixture.Put(ValueFixture.Text($"{key}"), "");
        fixture.Flush();
        for (var step = 0; step < 200; step++)
        {
            var get = Txns.Get("<", "=", random.Pick(0, 0, 3, 55));
            var range = get.RequestRange;
            range.Limit = random.Pick(0, 2, 30, 60);
            range.SortOrder = random.Pick(default, RangeRequest.Types.SortOrder.Descend);
            var writes = !random.OneIn(3);
            var loadsMany = range.Limit == 30 && (range.Revision == 55 || (range.Revision == 0 && range.SortOrder != default));
            var refusal = fixture.Store.View.RejectIfExcessive(Drive.Encode(Wrap(get, writes ? Txns.Put("z") : get)));
            (refusal is not null).ShouldBe(writes && loadsMany, $"{get}");
        }
    }

    private void CheckRefusal(Part part, Work limit)
    {
        var (command, count) = Repeat(part, limit);
        var error = _store.View.RejectIfExcessive(command)?.Error;
        if (part.Work.Exceeds(limit, count * 0.9))
            (error, RequestCost.NeedsEstimate(command)).ShouldBe((Rejection.TooMuchWork.Error, true));
        if (!part.Work.Exceeds(limit, count * 1.1)) error.ShouldBeNull($"{count} times {part}");
    }

    private void CheckThread(Part part, Work limit)
    {
        var (command, count) = Repeat(part, limit);
        var isExpensive = _store.View.IsExpensiveWrite(command);
        var isSwap = part is { Test: not null, IsRange: false } && count <= 128;
        var canGrow = part.IsRange && count > 16;
        if (!isSwap && (canGrow || part.Work.Exceeds(limit, count * 0.9)))
        {
            isExpensive.ShouldBeTrue($"{count} times {part}");
            if (part.Operation?.RequestPut is not null) return;
            _store.Begin(1, command).ShouldBeNull();
            _store.Current.Abandon();
        }
        else if (count < 1000 && part.Operation?.RequestRange is not { Revision: > 0 } && !part.Work.Exceeds(limit, (count + 2) * 1.2))
        {
            isExpensive.ShouldBeFalse($"{count} times {part}");
        }
    }

    private (ReadOnlyMemory<byte> Command, int Count) Repeat(Part part, Work limit)
    {
        var fitting = Math.Min((double)limit.Keys / part.Work.Keys, (double)limit.Bytes / part.Work.Bytes);
        var count = fitting > 5000 || random.OneIn(4) ? random.Pick(1, 3, 16, 17, 100) : 1 + (int)(fitting * random.Pick(0.5, 1.3));
        RequestOp[] operations = part.Operation is null ? [] : [.. part.Puts, .. Enumerable.Repeat(part.Operation, count)];
        var txn = part.Test is not null ? Txns.Nested([.. Enumerable.Repeat(part.Test, count)], []) : Wrap(operations);
        if (random.OneIn(2)) txn.RequestTxn.Failure.Add(Txns.Put("z"));
        return (Drive.Encode(random.OneIn(3) ? Wrap(txn) : txn), count);
    }

    private RequestOp Wrap(params RequestOp[] operations) => random.OneIn(2) ? Txns.Nested(operations) : Txns.Else(operations);

    private Part PickPart()
    {
        var some = random.Pick(random.Next(300, 900), _smallKeys);
        var (key, end, keys, valueBytes) = random.Pick(
            ("k", ValueFixture.Key(some), some, 0), ("v", "w", LargeKeys, LargeBytes), ("v0", "", 1, LargeBytes), (ValueFixture.Key(0), "",
                1, 0));
        var hasValues = random.OneIn(2);
        var part = new Part(new(keys, hasValues ? keys * valueBytes : 0), IsRange: end.Length > 0);
        var past = _store.Revision - OldVersions;
        switch (random.Next(12))
        {
            case 0 or 1: return part with { Test = hasValues ? Txns.Value(key, default, "", end) : Txns.Version(key, default, 1, end) };
            case 2: return part with { Operation = Txns.Delete(key, end, hasValues) };
            case 3 when !part.IsRange: return part with { Operation = Txns.Put(key, "", hasValues) };
            case 4 when hasValues: return new(new(1, LargeBytes), false) { Operation = Txns.Get("x"), Puts = [Txns.Put("x", s_large)] };
            case 4:
                var puts = Enumerable.Range(0, 500).Select(number => Txns.Put($"x{number}"));
                return new(new(500, 0), true) { Operation = Txns.Get("x", "y"), Puts = [.. puts] };
            case 5 when hasValues: return part with { Operation = Txns.Get(key, end, past) };
            case 5: return new(new(OldVersions, 0), true) { Operation = Txns.Get("h", "i", past) };
        }

        var get = Txns.Get(key, end);
        var range = get.RequestRange;
        range.KeysOnly = !hasValues;
        range.Limit = random.Pick(0, 2);
        range.CountOnly = random.OneIn(5);
        range.SortTarget = random.Pick(default, default, RangeRequest.Types.SortTarget.Mod, RangeRequest.Types.SortTarget.Value);
        if (range.SortTarget == default && range.CountOnly) return new(new(1, 0), false) { Operation = get };
        if (range.SortTarget == default && range.Limit > 0) keys = Math.Min(keys, 2);
        hasValues |= range.SortTarget == RangeRequest.Types.SortTarget.Value;
        return part with { Operation = get, Work = new(keys, hasValues && !range.CountOnly ? keys * valueBytes : 0) };
    }

    /// <summary>A txn shares its 128 operations with the nested ones. A wide one may have more, but only 128 nested txns.</summary>
    private void CheckWidth()
    {
        var depth = random.Pick(0, 0, 1, 5, 127, 128, 129);
        var count = random.Pick(0, 1, Math.Max(0, 128 - depth), 129 - depth, 140);
        var get = Txns.Get("a");
        get.RequestRange.Serializable = random.OneIn(2);
        var hasOperations = random.OneIn(2);
        var txn = hasOperations
            ? Wrap([.. Enumerable.Repeat(get, count)])
            : Txns.Nested([.. Enumerable.Repeat(Txns.Version("a", default, 0), count)], []);
        for (var i = 0; i < depth; i++) txn = Wrap(txn);
        var isWide = random.OneIn(2);
        var query = isWide ? Drive.Encode(txn) : Command.Encode(CommandKind.Txn, txn.RequestTxn);
        var fits = depth + (isWide ? 0 : count) <= 128;

        _store.View.Query(query).Error.ShouldBe(fits ? null : Rejection.TooManyOperations.Error);
        _store.Commands.GetLevel(query).ShouldBe(isWide ? FeatureLevel.WideTxns : FeatureLevel.Initial);
        if (TxnFields.Read(query[Command.PrefixBytes..], out var fields) is not null) return;
        (fields.IsWide, fields.IsSerializable).ShouldBe((depth + count > 128, hasOperations && count > 0 && get.RequestRange.Serializable));
    }

    private sealed record Work(long Keys, long Bytes)
    {
        public bool Exceeds(Work limit, double times) => Keys * times > limit.Keys || Bytes * times > limit.Bytes;
    }

    private sealed record Part(Work Work, bool IsRange)
    {
        public Compare? Test { get; init; }

        public RequestOp? Operation { get; init; }

        /// <summary>The transaction first writes what the operation reads.</summary>
        public RequestOp[] Puts { get; init; } = [];
    }
}
