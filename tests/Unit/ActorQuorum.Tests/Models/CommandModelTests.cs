using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;
using Google.Protobuf;

namespace ActorQuorum.Tests.Models;

/// <summary>
/// Mixes writes with their retries and with rare commands: alarms, expiries, restores and lost values. A store in files must equal one in
/// memory.
/// </summary>
public sealed class CommandModelTests
{
    private readonly List<ReadOnlyMemory<byte>> _sent = [];
    private readonly List<(ReadOnlyMemory<byte> Command, CommandResult Result)> _repeatable = [];
    private readonly List<(byte[] Key, long Revision)> _versions = [];
    private readonly SortedSet<long> _leases = [];
    private Random _random = null!;
    private StorePair _pair = null!;
    private long _session = 1;

    private KeyValueStore Store => _pair.Memory;

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(1)]
    [InlineData(2)]
    public void Members_agree_and_each_command_does_what_it_says(int seed)
    {
        Run(seed);

        // An alarm would hide the later commands.
        foreach (var command in _sent.OrderBy(command => command.Span[1] is (byte)CommandKind.Alarm or (byte)CommandKind.ClusterAlarm))
            _pair.SendGarbled(command);
        _pair.DoUpkeep();
    }

    internal static List<(long Index, ReadOnlyMemory<byte> Command)> GenerateLog(int seed)
    {
        var test = new CommandModelTests();
        test.Run(seed);
        return test._pair.Log;
    }

    private void Run(int seed)
    {
        _random = new(seed);
        _pair = new(_random);
        Action[] rare =
            [ChangeLeases, ChangeLeases, RaiseAlarm, SkipRevisions, GiveUp, Compact, Forget, Hash, _pair.DoUpkeep, Watch, Lag];
        for (var step = 0; step < 600; step++)
        {
            (_random.OneIn(3) ? _random.Pick(rare) : _random.Pick<Action>(Put, Put, Put, PutAll, Repeat, Commit))();
            _pair.ReadSameRanges();
        }
    }

    private string PickKey() => _random.Pick("a", "b/", "-", "c d=", new('k', 210)) + _random.Next(12);

    private string PickValue() => ValueFixture.Text($"{_sent.Count}", _random.OneIn(40) ? 5000 : _random.Pick(8, 100));

    private ReadOnlyMemory<byte> PickPut() => StringCommands.Put(PickKey(), $"{_sent.Count}");

    private byte[] AddNumber(ReadOnlyMemory<byte> command, int place = 0) =>
        WriteEnvelope.AddNumber(command.Span, new(_session, (_sent.Count * 10) + place + 1, Floor: 0, Since: _pair.Disk.Index));

    private CommandResult Apply(ReadOnlyMemory<byte> command)
    {
        _sent.Add(command);
        return _pair.Apply(command);
    }

    private CommandResult Query(CommandKind kind, IMessage request)
    {
        _sent.Add(Command.Encode(kind, request));
        return _pair.Query(_sent[^1]);
    }

    private CommandResult Read(byte[] key, long revision) =>
        Query(CommandKind.Range, new RangeRequest { Key = ByteString.CopyFrom(key), Revision = revision });

    private void Put()
    {
        var put = Txns.Put(PickKey(), PickValue(), wantsPrevious: _random.OneIn(2), _random.OneIn(3) ? _leases.Min : 0).RequestPut;
        var command = Command.Encode(CommandKind.Put, put);
        command = _random.OneIn(2) ? AddNumber(command) : WriteEnvelope.AddKey(command.Span, BitConverter.GetBytes(_sent.Count));
        var expected = Store.Revision + 1;
        var result = Apply(command);

        (result.Error, result.Revision).ShouldBe((null, expected));
        _repeatable.Add((command, result));
        _versions.Add((put.Key.ToByteArray(), expected));
    }

    /// <summary>Some puts of the batch are retries, of an earlier command or of its own puts.</summary>
    private void PutAll()
    {
        List<ReadOnlyMemory<byte>> puts = [.. Enumerable.Range(0, 1 + _random.Next(4)).Select(place => AddNumber(PickPut(), place))];
        var expected = Store.Revision + puts.Count;
        var earlier = _repeatable.Select(write => write.Command).Where(PutBatch.CanContain).TakeLast(2).Concat(puts).ToList();
        foreach (var retry in _random.Few(3, () => _random.Pick(earlier))) puts.Insert(_random.Next(puts.Count + 1), retry);
        var callers = puts.ConvertAll(_ => new Answers());
        var batch = BatchReply.CreateRequest(
            [.. puts.Zip(callers, (put, to) => new Request(RequestKind.Command, default, put, default, to))]);
        var result = Apply(batch.Payload);
        Store.Revision.ShouldBe(expected);

        var isLost = _random.OneIn(5);
        batch.ReplyTo.Respond(isLost ? Rejection.ResponseLost.At(result.Revision) : result);
        foreach (var (put, caller) in puts.Zip(callers))
            caller.ShouldBe([isLost ? $"{QuorumError.OutcomeUnknown}" : $"{Store.Retries.FindEarlierResult(put)!.Revision}"]);
    }

    private void Repeat()
    {
        if (_repeatable.Count == 0) return;
        var (command, first) = _random.Pick(_repeatable);
        var before = Store.Revision;
        Store.Retries.FindEarlierResult(command)!.Revision.ShouldBe(first.Revision);
        var again = Apply(command);

        (again.Revision, Store.Revision).ShouldBe((first.Revision, before));
        if (first.Payload.Length > ResultBudget.MaxPayloadBytes) again.Error.ShouldStartWith(EtcdErrors.TookEffect);
        else again.Payload.ToArray().ShouldBe(first.Payload.ToArray());
    }

    private void Forget()
    {
        Apply(DeduplicationTables.EncodeForget(_pair.Disk.Index, _pair.Disk.Index)).Error.ShouldBeNull();
        foreach (var (command, _) in _repeatable.Where(write => WriteEnvelope.Open(write.Command, out _).Number is not null))
            Apply(command).Error.ShouldBe(EtcdErrors.SessionExpired);
        _repeatable.Clear();
        _session++;
    }

    private void Commit()
    {
        var operations = _random.Few(_random.Pick(3, 6), PickOperation);
        var isTooWide = _random.OneIn(20);
        if (isTooWide) operations = [.. Enumerable.Repeat(Txns.Get("a"), TxnFields.OperationLimit + 1)];
        if (_random.OneIn(3)) operations = [Txns.Nested(operations)];
        var compares = _random.Few(1, () => Txns.Value(PickKey(), Compare.Types.CompareResult.Less, "z"));
        var command = Command.Encode(CommandKind.Txn, Txns.Txn(compares, operations));
        Store.View.RejectIfExcessive(command).ShouldBeNull();
        var result = Apply(command);
        if (_random.OneIn(3)) Watch();
        if (isTooWide) result.Error.ShouldBe(Rejection.TooManyOperations.Error);
    }

    private RequestOp PickOperation()
    {
        if (_random.OneIn(3)) return Txns.Put(PickKey(), PickValue(), _random.OneIn(2));
        if (_random.OneIn(2)) return Txns.Delete(PickKey(), _random.Pick("", PickKey(), Txns.ToTheEnd), _random.OneIn(4));
        var get = Txns.Get(PickKey(), Txns.ToTheEnd, _random.OneIn(2) ? 0 : Store.Revision - _random.Next(3));
        get.RequestRange.Limit = _random.Next(4);
        get.RequestRange.SortOrder = (RangeRequest.Types.SortOrder)_random.Next(3);
        get.RequestRange.SortTarget = (RangeRequest.Types.SortTarget)_random.Next(5);
        return get;
    }

    private void ChangeLeases()
    {
        var id = 1 + _random.Next(4);
        var ttl = _random.OneIn(10) ? LeaseTable.MaxTtlSeconds + 1 : 60;
        switch (_random.Next(5))
        {
            case 0: Apply(LeaseRequests.Revoke(id)).IsSuccess.ShouldBe(_leases.Remove(id)); break;
            case 1:
                Apply(LeaseRequests.Expire([id, id + 1])).Error.ShouldBeNull();
                _leases.ExceptWith([id, id + 1]);
                break;
            case 2: Apply(LeaseRequests.RecordTimes([new(id, _random.Next(70_000))])).Error.ShouldBeNull(); break;
            default: Apply(LeaseRequests.Grant(id, ttl)).IsSuccess.ShouldBe(ttl == 60 && _leases.Add(id)); break;
        }

        var listed = LeaseLeasesResponse.Parser.ParseFrom(Query(CommandKind.Leases, new LeaseLeasesRequest()).Payload.Span);
        listed.Leases.Select(lease => lease.ID).ShouldBe(_leases, ignoreOrder: true);
        Query(CommandKind.LeaseKeys, new LeaseTimeToLiveRequest { ID = id }).IsSuccess.ShouldBe(_leases.Contains(id));
        foreach (var live in Store.View.Keys.Scan(StoreRange.All.Interval)) _leases.Append(0).ShouldContain(live.Lease);
    }

    private void RaiseAlarm()
    {
        var kind = _random.Pick(CommandKind.Alarm, CommandKind.ClusterAlarm);
        var type = (AlarmType)_random.Next(3);
        var alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = type, MemberID = (ulong)_random.Next(2) };
        Query(CommandKind.Alarm, alarm).IsSuccess.ShouldBe(type == AlarmType.None);
        Apply(Command.Encode(kind, alarm));
        if (_random.OneIn(3)) _pair.DoUpkeep();

        var asked = (AlarmType)_random.Next(3);
        var listed = AlarmResponse.Parser.ParseFrom(Query(CommandKind.Alarm, new AlarmRequest { Alarm = asked }).Payload.Span).Alarms;
        (listed.Count > 0).ShouldBe(type != AlarmType.None && (asked == type || asked == AlarmType.None));
        var isCorrupt = type == AlarmType.Corrupt && (kind == CommandKind.Alarm || alarm.MemberID == 0);
        Read([1], 0).IsSuccess.ShouldBe(!isCorrupt);
        Apply(_random.OneIn(2) ? PickPut() : Command.Encode(CommandKind.Txn, Txns.Do(Txns.Put("t"))))
            .IsSuccess.ShouldBe(!isCorrupt && type != AlarmType.Nospace);
        Apply(StringCommands.Delete(PickKey())).Error.ShouldBeNull();

        alarm.Action = AlarmRequest.Types.AlarmAction.Deactivate;
        Apply(Command.Encode(kind, alarm));
    }

    /// <summary>The lost history may have used the skipped revisions, so nobody may read or watch from them.</summary>
    private void SkipRevisions()
    {
        var before = Store.Revision;
        var count = _random.OneIn(10) ? RevisionGaps.MaxCount + 1 : 1;
        for (var i = 0; i < count; i++) Apply(SkipRevisionsCommand.Encode(new(before + _random.Next(5), Fallback: 2))).Error.ShouldBeNull();
        Read([1], before + 1).Error.ShouldBe(Rejection.Compacted.Error);
        Store.Revision.ShouldBeGreaterThan(before + 1);
        using var watch = Store.Watches.Open(new(StoreRange.All.Interval), Store.Revision - 1, static () => { });
        if (Store.Revision - 1 > before + 1 && count == 1) watch.Read([], int.MaxValue, long.MaxValue).ShouldBe(WatchState.Compacted);
    }

    private void GiveUp()
    {
        var lost = _versions.TakeLast(20).Where(_ => _random.OneIn(6)).ToList();
        var before = ListKeys();
        var current = before.FindAll(version => lost.Exists(next => next.Revision == version.ModRevision));
        foreach (var key in LostKey.Group(Store.View, current))
        {
            (key.IsCurrent, LostKey.IsInUse(Store.View, key.Version)).ShouldBe((true, true));
            key.IsAmong(new HashSet<string> { _random.Pick(key.Name, Encoding.UTF8.GetString(key.Version.Key)) }).ShouldBeTrue();
            var others = before.Where(other => other != key.Version).Select(other => LostKey.GetName(other.Key));
            key.IsAmong(others.ToHashSet()).ShouldBeFalse();
        }

        foreach (var part in DiscardValuesCommand.Split(blockedIndex: 0, lost, _random.Pick(30, 1000)))
            Apply(part.Encode()).Error.ShouldBeNull();

        ListKeys().Select(version => version.ModRevision).ShouldBe(before.Except(current).Select(version => version.ModRevision));
        foreach (var (key, revision) in lost) Read(key, revision).Error.ShouldBe(Rejection.Compacted.Error);
        current.Where(version => LostKey.IsInUse(Store.View, version)).Select(version => version.ModRevision).ShouldBeEmpty();
    }

    private List<KeyVersion> ListKeys()
    {
        List<KeyVersion> keys = [];
        foreach (var live in Store.View.Keys.Scan(StoreRange.All.Interval)) keys.Add(live);
        return keys;
    }

    private void Compact()
    {
        var kind = _random.Pick(CommandKind.Compact, CommandKind.CompactPast, CommandKind.CompactJournals);
        var before = ListKeys().ConvertAll(version => version.ModRevision);
        Apply(Command.Encode(kind, new CompactionRequest { Revision = _random.Pick(Store.Compacted, Store.Revision - _random.Next(30)) }));
        ListKeys().ConvertAll(version => version.ModRevision).ShouldBe(before);
    }

    private void Hash()
    {
        var revision = Store.Revision;
        var before = Get(0);
        Query(CommandKind.HashKV, new HashKVRequest { Revision = revision + 1 }).Error.ShouldBe(Rejection.FutureRevision.Error);
        Query(CommandKind.HashKV, new HashKVRequest { Revision = revision - _random.Next(30) });
        Put();
        Get(revision).ShouldBe(before);
        Get(0).ShouldNotBe(before);

        uint Get(long at) =>
            HashKVResponse.Parser.ParseFrom(Query(CommandKind.HashKV, new HashKVRequest { Revision = at }).Payload.Span).Hash;
    }

    private void Watch()
    {
        var from = Math.Max(1, Store.Revision - _random.Next(30));
        var keys = _random.OneIn(2) ? StoreRange.All : StoreRange.From(PickKey());
        ReadChanges(_pair.Disk.Store).ShouldBe(ReadChanges(Store));

        List<string> ReadChanges(KeyValueStore store)
        {
            using var watch = store.Watches.Open(new(keys.Interval), from, static () => { });
            List<string> all = [];
            for (var state = WatchState.Behind; state == WatchState.Behind;)
            {
                List<KeyVersion> changes = [];
                state = watch.Read(changes, 1 + _random.Next(5), long.MaxValue);
                all.AddRange(changes.Select(change => $"{Convert.ToHexString(change.Key)} {change.ModRevision} {change.IsLive}"));
            }

            return all;
        }
    }

    /// <summary>A watch is woken by a change, and outlasts a compaction if it is a little behind.</summary>
    private void Lag()
    {
        var store = _random.Pick(Store, _pair.Disk.Store);
        var key = PickKey();
        List<KeyVersion> changes = [];
        var woken = new TaskCompletionSource();
        using (var watch = store.Watches.Open(new(new(Encoding.UTF8.GetBytes(key), default)), 0, () => woken.TrySetResult()))
        {
            watch.Read(changes, int.MaxValue, long.MaxValue).ShouldBe(WatchState.UpToDate);
            Apply(StringCommands.Put("unwatched", ""));
            var revisions = _random.Few(3, () => Apply(StringCommands.Put(key, "")).Revision);
            if (revisions.Length > 0 && watch.TryWait()) woken.Task.Wait(Eventually.Deadline).ShouldBeTrue("a put must wake its watch");
            if (_random.OneIn(3)) Apply(StringCommands.Compact(Store.Revision));
            watch.Read(changes, int.MaxValue, long.MaxValue).ShouldBe(WatchState.UpToDate);
            changes.Select(change => change.ModRevision).ShouldBe(revisions);
        }

        store.Watches.Count.ShouldBe(0);
    }

    private sealed class Answers : List<string>, IReplyTo
    {
        public void Respond(CommandResult result) => Add(result.Error ?? $"{result.Revision}");

        public void RespondFrom(KeyValueView view) => throw new NotSupportedException();

        public void Fail(QuorumError error, string message) => Add($"{error}");
    }
}
