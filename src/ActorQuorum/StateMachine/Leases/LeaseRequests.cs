using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Leases;

/// <summary>
/// The fields of etcd's lease requests. The lease id is field 2 in LeaseGrantRequest and field 1 in all other requests.
/// </summary>
internal struct LeaseFields : IWireFields
{
    private long _first;
    private long _second;

    public readonly long Id => _first;

    public readonly long GrantedTtlSeconds => _first;

    public readonly long GrantedId => _second;

    public static Rejection? Read(ReadOnlyMemory<byte> request, out LeaseFields fields) =>
        WireFields.TryRead(request, out fields) ? null : Rejection.MalformedMessage;

    public bool TryReadField(ref WireReader reader, ReadOnlyMemory<byte> message)
    {
        // A protobuf tag is the field number shifted left by three bits, combined with the wire type.
        switch (reader.Tag)
        {
            case 1 << 3 | (uint)WireType.Varint:
                _first = reader.Number();
                return true;
            case 2 << 3 | (uint)WireType.Varint:
                _second = reader.Number();
                return true;
            default:
                return false;
        }
    }
}

/// <summary>The remaining time of a lease; zero for its full time to live.</summary>
internal readonly record struct LeaseTime(long Id, long RemainingMilliseconds);

/// <summary>Encodes lease commands and queries. Those that clients send use etcd's request messages.</summary>
internal static class LeaseRequests
{
    public static ReadOnlyMemory<byte> Grant(long id, long ttlSeconds, in Caller caller = default) =>
        Encode(CommandKind.LeaseGrant, caller, ttlSeconds, id);

    public static ReadOnlyMemory<byte> Revoke(long id, in Caller caller = default) => Encode(CommandKind.LeaseRevoke, caller, id);

    public static ReadOnlyMemory<byte> KeepAlive(long id, in Caller caller = default) => Encode(CommandKind.LeaseKeepAlive, caller, id);

    public static ReadOnlyMemory<byte> TimeToLive(long id, in Caller caller = default) => Encode(CommandKind.LeaseTimeToLive, caller, id);

    /// <summary>A LeaseTimeToLive request with its <c>keys</c> flag (field 2) set.</summary>
    public static ReadOnlyMemory<byte> Keys(long id, in Caller caller = default) => Encode(CommandKind.LeaseKeys, caller, id, 1);

    /// <summary>A query that fails if the caller may not renew a lease. The keep-alive itself is not checked for permissions.</summary>
    public static ReadOnlyMemory<byte> Access(long id, in Caller caller) => Encode(CommandKind.LeaseAccess, caller, id);

    public static ReadOnlyMemory<byte> All(in Caller caller = default) => Encode(CommandKind.Leases, caller);

    /// <summary>A command that removes expired leases. It has the format of <see cref="RecordTimes"/>, without any times.</summary>
    public static ReadOnlyMemory<byte> Expire(ReadOnlySpan<long> ids) =>
        EncodeTimes(CommandKind.LeasesExpired, Array.ConvertAll(ids.ToArray(), id => new LeaseTime(id, 0)));

    /// <summary>Reads the ids of an <see cref="Expire"/> command. Returns false if the command is malformed.</summary>
    public static bool TryReadExpired(ReadOnlyMemory<byte> request, out List<long> ids)
    {
        var isWellFormed = TryReadTimes(request, out var times);
        ids = times.ConvertAll(time => time.Id);
        return isWellFormed;
    }

    /// <summary>A command that records remaining times. Each id (field 1) is followed by its time (field 2), unless that is zero.</summary>
    public static ReadOnlyMemory<byte> RecordTimes(IReadOnlyList<LeaseTime> times) => EncodeTimes(CommandKind.LeaseTimes, times);

    /// <summary>Reads a <see cref="RecordTimes"/> command. Returns false if the command is malformed.</summary>
    public static bool TryReadTimes(ReadOnlyMemory<byte> request, out List<LeaseTime> times)
    {
        times = [];
        var reader = new WireReader(request.Span);
        while (reader.Next())
        {
            if (reader.Tag == WireReader.MakeTag(1, WireType.Varint)) times.Add(new(reader.Number(), 0));
            else if (reader.Tag == WireReader.MakeTag(2, WireType.Varint) && times.Count > 0)
                times[^1] = new(times[^1].Id, Math.Max(reader.Number(), 0));
            else reader.Skip();
        }

        return !reader.IsMalformed;
    }

    private static ReadOnlyMemory<byte> EncodeTimes(CommandKind kind, IReadOnlyList<LeaseTime> times)
    {
        var buffer = new byte[Command.PrefixBytes + times.Sum(
            time => WireWriter.NumberFieldSize((ulong)time.Id) + WireWriter.NumberFieldSize((ulong)time.RemainingMilliseconds))];
        var writer = new WireWriter(buffer.AsSpan(Command.PrefixBytes));
        foreach (var (id, remainingMilliseconds) in times)
        {
            writer.Number(1, id);
            writer.Number(2, remainingMilliseconds);
        }

        return Command.AddPrefix(buffer, kind, Caller.Process);
    }

    private static ReadOnlyMemory<byte> Encode(CommandKind kind, in Caller caller, long first = 0, long second = 0)
    {
        var buffer = new byte[Command.PrefixBytes + WireWriter.NumberFieldSize((ulong)first) + WireWriter.NumberFieldSize((ulong)second)];
        var writer = new WireWriter(buffer.AsSpan(Command.PrefixBytes));
        writer.Number(1, first);
        writer.Number(2, second);
        return Command.AddPrefix(buffer, kind, caller);
    }
}
