using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.PropertyTests.Commands;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Auth;
using ActorQuorum.Tests.StateMachine.Transactions;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.Releases;

/// <summary>
/// Generates all kinds of commands on a few keys, with any caller and envelope, and with fields that no careful client sends, so that rare
/// rejections coincide and their order matters.
/// </summary>
internal sealed class OddLog(Random random)
{
    private readonly KeyValueStore _store = new KeyValueStore().Load();
    private readonly List<(long Index, ReadOnlyMemory<byte> Command)> _log = [];

    private long Index => _log.Count + 2;

    public List<(long Index, ReadOnlyMemory<byte> Command)> Generate()
    {
        foreach (var command in Drive.EnableAuth()) Add(command);
        while (_log.Count < 3000)
        {
            if (random.OneIn(30)) Add(Drive.Auth(random.Pick("enable", "disable", "user password ann")));
            if (_log.Count % 20 == 0) ClearAlarms();
            Add(random.OneIn(12) ? _log[^random.Next(1, 6)].Command : Wrap(random.OneIn(3) ? PickRare() : PickRequest()));
        }

        ClearAlarms();
        return _log;
    }

    private void Add(ReadOnlyMemory<byte> command)
    {
        if (_store.Commands.GetLevel(command) <= _store.Level && !ProcessFields.Is(command.Span)) _store.Apply(Index, command);
        _log.Add((Index, command));
    }

    private void ClearAlarms()
    {
        foreach (var (type, member) in _store.View.Alarms.Activated.Union(_store.View.Alarms.Raised))
        {
            var request = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate, Alarm = type, MemberID = member };
            if (random.OneIn(2)) Add(Command.Encode(CommandKind.ClusterAlarm, request, Caller.Process));
            Add(Command.Encode(CommandKind.Alarm, request, Caller.Process));
        }
    }

    private ReadOnlyMemory<byte> Wrap(ReadOnlyMemory<byte> command)
    {
        if (random.OneIn(8)) command = WriteEnvelope.AddKey(command.Span, [(byte)random.Next(4)]);
        if (!random.OneIn(4)) return command;
        var number = 3 + (Index / 10) + random.Next(3);
        var write = new WriteNumber(random.Next(4), number, number - random.Next(3), Math.Max(0, Index - random.Pick(0, 1, 1, 1, 50)));
        return WriteEnvelope.AddNumber(command.Span, write with { IsFromNode = write.Session < 2 ^ random.OneIn(10) });
    }

    private Caller PickCaller() =>
        random.OneIn(8) ? random.Pick(default, new Caller(CallerKind.User, "ann", 1))
        : random.OneIn(2) ? Caller.Process
        : _store.View.Auth.Users["ann"].ToCaller();

    private string PickKey() => random.OneIn(30) ? random.Pick("", "akka-persistence/") : random.Pick("a", "b", "b1", "c", "c1", "e");

    private string PickEnd() => random.Pick("", "", "", "c", "d", Txns.ToTheEnd);

    private long PickRevision(int oneIn = 1) =>
        random.OneIn(oneIn) ? random.Pick(-2, _store.Compacted, _store.Revision + random.Next(-1, 2), _store.Revision - random.Next(9)) : 0;

    private ReadOnlyMemory<byte> PickRequest()
    {
        var operation = PickOperation(depth: 3);
        if (operation.RequestTxn is null || random.OneIn(4)) return Drive.Encode(operation, PickCaller());
        var bytes = operation.RequestTxn.ToByteArray();
        return Command.Encode(CommandKind.Txn, random.OneIn(8) ? random.Garble(bytes) : bytes, PickCaller());
    }

    private RequestOp PickOperation(int depth) => random.Next(4 + depth) switch
    {
        0 => PickRange(),
        1 => Txns.Delete(PickKey(), PickEnd(), random.OneIn(3)),
        2 or 3 => PickPut(),
        _ => Txns.Nested(random.Few(2, PickCompare), PickBranch(depth - 1), PickBranch(depth - 1)),
    };

    private RequestOp[] PickBranch(int depth) => random.OneIn(100)
        ? [.. Enumerable.Repeat(random.Pick(Txns.Get("a"), Txns.Nested()), random.Next(125, 132)), PickOperation(0)]
        : random.Few(random.Pick(1, 3), () => random.OneIn(100) ? new() : PickOperation(depth));

    private RequestOp PickPut()
    {
        var value = random.OneIn(50) ? new string('v', 1100) : random.Pick("", "", "x", "y");
        var put = Txns.Put(PickKey(), value, random.OneIn(5), random.OneIn(4) ? random.Next(3) : 0);
        put.RequestPut.IgnoreValue = random.OneIn(12);
        put.RequestPut.IgnoreLease = random.OneIn(12);
        return put;
    }

    private RequestOp PickRange()
    {
        var get = Txns.Get(PickKey(), PickEnd(), PickRevision(3));
        var range = get.RequestRange;
        range.Limit = random.Next(-1, 3);
        range.CountOnly = random.OneIn(5);
        range.SortOrder = (RangeRequest.Types.SortOrder)random.Pick(0, 0, random.Next(4));
        range.SortTarget = (RangeRequest.Types.SortTarget)random.Pick(0, random.Next(6));
        range.MaxModRevision = PickRevision(8);
        range.MinCreateRevision = PickRevision(8);
        return get;
    }

    private Compare PickCompare()
    {
        var result = (Compare.Types.CompareResult)random.Next(5);
        var compare = random.OneIn(2) ? Txns.Value(PickKey(), result, "x", PickEnd()) : Txns.Version(PickKey(), result, 1, PickEnd());
        if (random.OneIn(3)) compare.Target = (Compare.Types.CompareTarget)random.Next(6);
        return compare;
    }

    private ReadOnlyMemory<byte> PickRare()
    {
        var lease = random.Next(3);
        var command = random.Next(16) switch
        {
            0 or 1 => LeaseRequests.Grant(lease, random.Pick(0, 60, long.MaxValue)),
            2 => random.Pick(LeaseRequests.Revoke(lease), LeaseRequests.Expire([lease, 1])),
            3 => random.Pick(LeaseRequests.Keys(lease), LeaseRequests.Access(lease, default), LeaseRequests.All()),
            4 => LeaseRequests.RecordTimes([new(lease, random.Pick(-1, 0, 1000, 100_000))]),
            5 => SkipRevisionsCommand.Encode(new(PickRevision(), random.Next(1, 4))),
            6 => DeduplicationTables.EncodeForget(Index - random.Next(20), Index - random.Next(20)),
            7 => new DiscardValuesCommand(0, [.. random.Few(4, () => (Encoding.UTF8.GetBytes(PickKey()), PickRevision()))]).Encode(),
            8 or 9 => PutBatch.Encode(random.Few(5, () => Wrap(random.OneIn(8) ? PickRequest() : PickPlainPut())), put => put),
            10 => Command.Encode(random.Pick(CommandKind.Alarm, CommandKind.ClusterAlarm), PickAlarm()),
            11 => ProcessFields.Encode(random.Pick("p", "", "p q"), "x"u8),
            12 => Command.Encode(CommandKind.Auth, PickRoleChange()),
            13 => Command.Encode(CommandKind.PurgeJournal, new JournalPurge(new("j"), PickRevision(2)).Encode().Written, default),
            _ => Command.Encode(
                random.Pick(CommandKind.Compact, CommandKind.CompactPast, CommandKind.CompactJournals, CommandKind.HashKV),
                new CompactionRequest { Revision = PickRevision() }),
        };
        var request = command.Span[Command.PrefixBytes..];
        return Command.Encode((CommandKind)command.Span[1], random.OneIn(8) ? [.. request, 8] : request, PickCaller());
    }

    private ReadOnlyMemory<byte> PickPlainPut() => Drive.Encode(Txns.Put(PickKey()), PickCaller());

    private AlarmRequest PickAlarm() => new()
    {
        Action = (AlarmRequest.Types.AlarmAction)random.Pick(0, 1, 1, 2),
        Alarm = (AlarmType)random.Pick(1, 1, 2, 3),
        MemberID = (ulong)random.Next(2),
    };

    private AuthChange PickRoleChange()
    {
        var change = AuthFixture.Parse(random.Pick(
            $"role grant x a d {random.Pick(0, 1, 2, 2)}", "role revoke x e", "user grant root x", "user revoke root x"));
        if (random.OneIn(5)) change.Permission = null;
        if (random.OneIn(10)) change.Kind = (AuthChange.Types.Kind)100;
        return change;
    }
}
