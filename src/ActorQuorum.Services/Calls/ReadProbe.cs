using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Server.Calls;

/// <summary>A minimal query that counts one key. Run linearizably, it is a read barrier that brings this node up to date.</summary>
internal static class ReadProbe
{
    public static ReadOnlyMemory<byte> Query { get; } =
        Command.Encode(CommandKind.Range, new RangeRequest { Key = ByteString.CopyFrom(0), CountOnly = true }, Caller.Process);
}
