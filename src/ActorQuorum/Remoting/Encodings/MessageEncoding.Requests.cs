using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.Remoting.Encodings;

// Converts the leader's responses to forwarded client requests, batches of forwarded requests, and a member's list of processors
// (user-defined command handlers) to and from their protobuf form.
internal static partial class MessageEncoding
{
    private static Wire.ForwardReply ToWire(ForwardReply reply)
    {
        if (!reply.IsValid)
        {
            throw new ArgumentException("A ForwardReply must have exactly one of a result, a read index and an error.", nameof(reply));
        }

        var wire = new Wire.ForwardReply
        {
            RequestId = (ulong)reply.RequestId,
            ReadIndex = (ulong)reply.ReadIndex,
            ReadRevision = (ulong)reply.ReadRevision,
            AppliedIndex = (ulong)reply.AppliedIndex,
            Error = reply.Error is { } error ? ToWire(error) : Wire.ForwardError.None,
        };
        if (reply.Detail is { } detail) wire.Detail = detail;
        if (reply.Result is { } result)
        {
            wire.Result = new Wire.CommandResult { Code = result.Code, Revision = (ulong)result.Revision, Payload = Wrap(result.Payload) };
            if (result.Error is { } text) wire.Result.Error = text;
        }

        return wire;
    }

    private static RequestBatch ReadBatch(ReadOnlyMemory<byte> body)
    {
        var (forwards, replies) = (new List<Forward>(), new List<ForwardReply>());
        var reader = new WireReader(body.Span);
        while (reader.Next())
        {
            // A protobuf tag is field << 3 | wire type. Field 1 holds the requests, and field 2 the replies.
            switch (reader.Tag)
            {
                case 1 << 3 | (uint)WireType.Length: forwards.Add(BatchEncoding.ReadForward(reader.Bytes(body))); break;
                case 2 << 3 | (uint)WireType.Length: replies.Add(FromWire(Parse(Wire.ForwardReply.Parser, reader.Bytes(body).Span))); break;
                default: reader.Skip(); break;
            }
        }

        BatchEncoding.ThrowIfMalformed(reader);
        return new([.. forwards], [.. replies]);
    }

    private static ForwardReply FromWire(Wire.ForwardReply m)
    {
        var result = m.Result is { } r
            ? new CommandResult(r.Code, r.HasError ? r.Error : null, Number(r.Revision), r.Payload.Memory)
            : null;
        var reply = new ForwardReply(Number(m.RequestId), result, FromWire(m.Error), m.HasDetail ? m.Detail : null, Number(m.ReadIndex))
        {
            AppliedIndex = Number(m.AppliedIndex),
            ReadRevision = Number(m.ReadRevision),
        };
        return reply.IsValid
            ? reply
            : throw new MalformedMessageException(
                "the response to a request does not have exactly one of a result, a read index and an error");
    }

    /// <summary>Decodes the processor names. Rejects unsorted names, because they are looked up by binary search.</summary>
    private static ProcessorsReply FromWire(Wire.ProcessorsReply m)
    {
        if (m.Names.Count > ProcessorSet.MaxCount)
        {
            throw new MalformedMessageException($"a member has {m.Names.Count} processors, more than {ProcessorSet.MaxCount}");
        }

        string? previous = null;
        foreach (var name in m.Names)
        {
            if (!ProcessorNames.IsValid(Encoding.UTF8.GetBytes(name)))
            {
                throw new MalformedMessageException($"a string of {name.Length} characters is not a valid processor name");
            }

            if (string.CompareOrdinal(previous, name) >= 0)
            {
                throw new MalformedMessageException($"processor '{name}' is listed after '{previous}'");
            }

            previous = name;
        }

        return new ProcessorsReply(Number(m.Number), [.. m.Names]);
    }

    /// <summary>Maps an error by its name, because the two enums have different numeric values.</summary>
    private static Wire.ForwardError ToWire(QuorumError error) => Enum.Parse<Wire.ForwardError>(Enum.GetName(error)!);

    private static QuorumError? FromWire(Wire.ForwardError error)
    {
        if (error == Wire.ForwardError.None) return null;
        return Enum.TryParse<QuorumError>(Enum.GetName(error), out var known)
            ? known
            : throw new MalformedMessageException($"the error {(int)error} is unknown");
    }
}
