using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Server.Calls;

/// <summary>Minimal queries. Run linearizably, they bring this node up to date.</summary>
internal static class ReadProbe
{
    /// <summary>Reads no key, so that an operator can still log in to a member whose keys differ.</summary>
    public static ReadOnlyMemory<byte> Barrier { get; } = Command.Encode(CommandKind.Alarm, new AlarmRequest(), Caller.Process);

    /// <summary>Counts one key.</summary>
    public static ReadOnlyMemory<byte> Query { get; } =
        Command.Encode(CommandKind.Range, new RangeRequest { Key = ByteString.CopyFrom(0), CountOnly = true }, Caller.Process);
}
