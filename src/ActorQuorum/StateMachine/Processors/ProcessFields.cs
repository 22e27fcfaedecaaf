using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Processors;

/// <summary>
/// The fields of a command that invokes a processor, which is a user-defined command handler (ProcessRequest in writes.proto). Byte fields
/// are slices of the request.
/// </summary>
internal struct ProcessFields : IWireFields
{
    private const int NameField = 1;
    private const int PayloadField = 2;

    private ReadOnlyMemory<byte> _name;

    /// <summary>The processor's name. It is meaningful only after the request has been validated.</summary>
    public readonly string Name => Encoding.ASCII.GetString(_name.Span);

    public ReadOnlyMemory<byte> Payload { get; private set; }

    public static bool Is(ReadOnlySpan<byte> command) => command is [_, (byte)CommandKind.Process, ..];

    /// <summary>Reads a whole command that has been validated.</summary>
    public static ProcessFields Of(ReadOnlyMemory<byte> command) =>
        Command.TryDecode(command, out _, out var request) && Read(request, out var fields) is null ? fields : default;

    public static Rejection? Read(ReadOnlyMemory<byte> request, out ProcessFields fields) =>
        !WireFields.TryRead(request, out fields) ? Rejection.MalformedMessage
        : !ProcessorNames.IsValid(fields._name.Span) ? ProcessorRejection.BadName
        : null;

    public static ReadOnlyMemory<byte> Encode(string name, ReadOnlySpan<byte> payload) =>
        Command.Encode(CommandKind.Process, new ProcessRequest { Name = name, Payload = ByteString.CopyFrom(payload) }, Caller.Process);

    public bool TryReadField(ref WireReader reader, ReadOnlyMemory<byte> message)
    {
        switch (reader.Tag)
        {
            case NameField << 3 | (uint)WireType.Length:
                _name = reader.Bytes(message);
                return true;
            case PayloadField << 3 | (uint)WireType.Length:
                Payload = reader.Bytes(message);
                return true;
            default:
                return false;
        }
    }
}
