using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Requests;

namespace ActorQuorum.StateMachine.Processors;

/// <summary>
/// The fields of a processor command (ProcessRequest in command.proto). Byte fields are slices of the request.
/// </summary>
internal struct ProcessFields : IWireFields
{
    public const int MaxNameLength = 64;

    private const int NameField = 1;
    private const int PayloadField = 2;

    private ReadOnlyMemory<byte> _name;

    /// <summary>The processor's name. It is meaningful only after the request has been validated.</summary>
    public readonly string Name => Encoding.ASCII.GetString(_name.Span);

    public ReadOnlyMemory<byte> Payload { get; private set; }

    /// <summary>Whether a processor name is valid. Only characters that need no escaping in a log line are allowed.</summary>
    public static bool IsValidName(ReadOnlySpan<byte> name)
    {
        if (name.Length is 0 or > MaxNameLength) return false;
        foreach (var letter in name)
            if (!char.IsAsciiLetterOrDigit((char)letter) && letter is not ((byte)'.' or (byte)'-' or (byte)'_'))
                return false;
        return true;
    }

    public static Refusal? Read(ReadOnlyMemory<byte> request, out ProcessFields fields)
    {
        fields = default;
        return !WireFields.TryRead(request, ref fields) ? Refusal.MalformedMessage
            : !IsValidName(fields._name.Span) ? ProcessorRefusal.BadName
            : null;
    }

    public static ReadOnlyMemory<byte> Encode(string name, ReadOnlySpan<byte> payload)
    {
        var nameBytes = Encoding.UTF8.GetBytes(name);
        var command = new byte[Command.PrefixBytes + FieldSize(nameBytes.Length) + FieldSize(payload.Length)];
        var writer = new WireWriter(command.AsSpan(Command.PrefixBytes));
        writer.Bytes(NameField, nameBytes);
        writer.Bytes(PayloadField, payload);
        return Command.AddPrefix(command, CommandKind.Process, Caller.Process);
    }

    private static long FieldSize(int length) => length == 0 ? 0 : WireWriter.LengthFieldSize(length);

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
