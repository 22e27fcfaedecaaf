using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace ActorQuorum.Server.Grpc;

/// <summary>
/// Parses the requests of a gRPC method with bounded memory, by discarding unknown fields and limiting the number of fields. With the
/// generated parsers alone, an unknown field takes 40 times its encoded size, and a list item up to 16 times.
/// </summary>
internal sealed class RequestParser<TRequest>(Marshaller<TRequest> marshaller)
{
    /// <summary>
    /// Messages up to this size need no limits, because even fully expanded they take only about as much memory as the call itself.
    /// </summary>
    private const int SmallBytes = 256;

    /// <summary>
    /// The maximum number of fields in a request that has a repeated field, such as a member's addresses or a batch of calls.
    /// </summary>
    private const int MaxListFields = 1024;

    /// <summary>
    /// Whether this class applies its limits. The KV service receives raw bytes, and the Watch service has a parser with its own limits.
    /// </summary>
    private static readonly bool s_appliesLimits =
        typeof(IMessage).IsAssignableFrom(typeof(TRequest)) && typeof(TRequest) != typeof(WatchRequest);

    /// <summary>The request's descriptor, resolved lazily because loading descriptors would delay startup.</summary>
    private MessageDescriptor Type => field ??= ((IMessage)marshaller.ContextualDeserializer(new EncodedPayload([]))!).Descriptor;

    private MessageParser Parser => field ??= Type.Parser.WithDiscardUnknownFields(true);

    public TRequest Parse(DeserializationContext context)
    {
        if (!s_appliesLimits || context.PayloadLength <= SmallBytes) return marshaller.ContextualDeserializer(context);
        if (HasList() && WireReader.ExceedsFieldCount(context.PayloadAsNewBuffer(), MaxListFields))
            throw ErrorTable.Invalid($"the request has more than {MaxListFields} fields");
        return (TRequest)Parser.ParseFrom(context.PayloadAsReadOnlySequence());
    }

    private bool HasList() => Type.Fields.InDeclarationOrder().Any(each => each.IsRepeated);
}
