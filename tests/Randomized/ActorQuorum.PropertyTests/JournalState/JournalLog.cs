using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.PropertyTests.Commands;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.JournalState;

/// <summary>
/// Generates a short log of journal commands in any order, mixed with restores, clock jumps, the requests of old plugins, and puts that
/// corrupt the journal's values.
/// </summary>
internal sealed class JournalLog
{
    private readonly BareJournal _journal = new();
    private readonly Random _random;
    private readonly JournalSteps _steps;
    private readonly bool _hasDamage;
    private DateTimeOffset _now = new(2025, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public JournalLog(Random random, IReadOnlyList<JournalMap> maps)
    {
        _random = random;
        _steps = new(random, _journal) { Maps = maps };
        _hasDamage = random.OneIn(3);
    }

    private static PersistenceKeys Keys => BareJournal.Keys;

    private Caller Sender => _journal.Store.View.Auth.Users.GetValueOrDefault("ann")?.ToCaller() ?? default;

    /// <summary>Returns each command with the feature level at its time.</summary>
    public IEnumerable<(int Level, ReadOnlyMemory<byte> Command)> Generate(int firstLevel, int lastLevel)
    {
        var store = _journal.Store;
        store.RaiseLevel(1, firstLevel);
        foreach (var command in GenerateCommands())
        {
            if (store.Commands.GetLevel(command) <= store.Level) store.Apply(1, command);
            yield return (store.Level, command);
            if (_random.OneIn(25)) store.RaiseLevel(1, Math.Min(lastLevel, store.Level + 1));
        }
    }

    private IEnumerable<ReadOnlyMemory<byte>> GenerateCommands()
    {
        if (_random.OneIn(12))
        {
            foreach (var command in Drive.EnableAuth()) yield return command;
            yield return Drive.Auth($"role grant x a d {_random.Next(3)}");
        }

        if (!_random.OneIn(3)) yield return Stamp(CommandKind.MapJournal, _steps.PickJoin().Written);
        foreach (var (kind, request) in _random.OneIn(4) ? _steps.PickGrowth() : []) yield return Stamp(kind, request.Written);
        if (_random.OneIn(2)) yield return PickPlainWrite();
        for (var left = _random.Pick(10, 30, 80); left > 0; left--)
        {
            if (_random.OneIn(50)) _steps.RaftId++;
            yield return _random.Next(20) switch
            {
                < 3 when _hasDamage => PickDamage(),
                3 or 4 => PickPlainWrite(),
                5 or 6 => PickRead(),
                7 => PickTxn(),
                _ => PickStep(),
            };
        }
    }

    private ReadOnlyMemory<byte> PickStep()
    {
        var (kind, request) = _steps.Generate();
        if (_random.OneIn(30)) request.Number(0);
        return Stamp(kind, _random.OneIn(20) ? _random.Garble(request.Written) : request.Written);
    }

    private ReadOnlyMemory<byte> Stamp(CommandKind kind, ReadOnlySpan<byte> request)
    {
        _now = _now.AddMicroseconds(_random.OneIn(10) ? _random.Pick(-70_000_000, 70_000_000) : _random.Next(20));
        var sinceOrigin = (_now.Ticks - (new DateOnly(2020, 1, 1).DayNumber * TimeSpan.TicksPerDay)) / TimeSpan.TicksPerMicrosecond;
        if (_random.OneIn(10)) _now = _now.AddMicroseconds((~sinceOrigin & Epoch.PositionMask) - _random.Next(60));
        var command = Command.Encode(kind, request, Sender);
        var time = _random.OneIn(20) ? DateTimeOffset.UnixEpoch : _now;
        return AppendBatch.NeedsStamp(command.Span) ? AppendBatch.Stamp(command, (ulong)_steps.RaftId, time) : command;
    }

    /// <summary>These are the traces of snapshots, finished erasures, copied heads, and the transactions of old releases.</summary>
    private ReadOnlyMemory<byte> PickPlainWrite()
    {
        var id = KeyName.Of(_steps.PickId());
        return _random.Next(11) switch
        {
            < 2 or 6 => BareJournal.Put(Keys.Snapshot(id, _random.Pick(1, 100)), []),
            < 4 => BareJournal.Delete(_random.Pick(Keys.Head(id), Keys.Head(id), Keys.Id(id))),
            4 => SkipRevisionsCommand.Encode(new(_journal.Store.Revision + _random.Next(1015, 1030), 2)),
            5 => BareJournal.Put(Keys.Head(id), new IdRecord(0, _random.Next(2)).Encode()),
            _ => BareJournal.Put(_random.Pick(Keys.LastWrite, Keys.LastWrite, Keys.Epoch), PackedWriter.Empty.Span),
        };
    }

    private ReadOnlyMemory<byte> PickDamage()
    {
        var stored = _journal.List(Keys.Key(_random.Pick('a', 'a', 'e', 'h', 'h', 'n', 'v', 'w', 'x')));
        if (stored.Count == 0) return PickOddValue();
        var entry = _random.Pick(stored);
        var value = entry.Value.ToByteArray();
        return BareJournal.Put(entry.Key, _random.Next(7) switch
        {
            0 => [.. value, .. new byte[_random.Pick(4, 130, 2048)]],
            1 => [.. value.Take(1), .. Enumerable.Repeat(value.Skip(1).Take(100), _random.Pick(0, 9)).SelectMany(bytes => bytes)],
            2 => [2, .. value.Skip(1)],
            3 => [.. value, 0x80, 1],
            _ => _random.Garble(value),
        });
    }

    private ReadOnlyMemory<byte> PickOddValue()
    {
        var eras = Enumerable.Range(1, 255 + _random.Next(3)).Select(number => new OffsetEra(1024 + number, number, number, false));
        var last = _random.Pick(-1, Epoch.GetOffsetBefore(int.MaxValue - _random.Next(5)));
        var share = new SliceAssignment(1, 1, _steps.RaftId, 1, new byte[_random.Pick(1, 128)], new byte[_random.Pick(1, 128)]);
        return _random.Next(8) switch
        {
            0 => BareJournal.Put(Keys.Eras, new IssuedOffsets(_steps.RaftId, [.. eras]).EncodeEras()),
            1 => BareJournal.Put(Keys.LastWrite, new PackedWriter().Number(last).Number(0).Written),
            2 => BareJournal.Put(Keys.Share, share.Encode()),
            3 => BareJournal.Put(Txns.Bytes(_random.Pick("akka-persistence//x", "akka-persistence/x", "some-persistence/j/x")), []),
            _ => PickStep(),
        };
    }

    private ByteString PickKey()
    {
        var id = KeyName.Of(_steps.PickId());
        return _random.Next(4) switch
        {
            0 => Txns.Bytes(_random.Pick("a", "akka-persistence/j/", "akka-persistence//w", "akka-persistence/w", "some-persistence/j/w")),
            1 => Keys.Snapshot(id, 1),
            _ => Keys.Key(_random.Pick('e', 'h', 's', 'u', 'v', 'w'), _random.OneIn(3) ? default : id.Span),
        };
    }

    private ReadOnlyMemory<byte> PickRead()
    {
        var key = PickKey();
        var token = _journal.Read(Keys.Share, stored => SliceAssignment.Decode(default, stored.Value.Span))?.Token
            ?? JournalRouting.ToToken(1);
        var end = _random.Pick<byte[]>([], [.. key, 0], [.. key, 1], [.. key, 0, 0]);
        var revision = _random.Pick(0, 0, 0, -1, token, token - 1);
        return Command.Encode(CommandKind.Range, new RangeRequest { Key = key, RangeEnd = ByteString.CopyFrom(end), Revision = revision });
    }

    private ReadOnlyMemory<byte> PickTxn()
    {
        var txn = Txns.Txn(_random.Few(3, () => new Compare { Key = PickKey() }), [_random.OneIn(4) ? Txns.Delete("b") : Txns.Put("b")]);
        return Command.Encode(CommandKind.Txn, txn, Sender);
    }
}
