using System.Buffers;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Server.Errors;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace ActorQuorum.Server.Grpc;

/// <summary>
/// Parses the requests of a gRPC method, so that a message takes little more memory than its bytes. The generated parsers keep each unknown
/// field in objects of 40 times its size, and each item of a list in an object of up to 16 times its size.
/// </summary>
internal sealed class RequestParser<TRequest>(Marshaller<TRequest> marshaller)
{
    /// <summary>The fields of such a message take about as much memory as its call.</summary>
    private const int SmallBytes = 256;

    /// <summary>The limit for a request with a list. A member's addresses and a batch of calls are such lists.</summary>
    private const int MaxListFields = 1024;

    /// <summary>The KV service takes raw bytes, and the Watch service has a parser with its own limits.</summary>
    private static readonly bool s_isGenerated =
        typeof(IMessage).IsAssignableFrom(typeof(TRequest)) && typeof(TRequest) != typeof(WatchRequest);

    /// <summary>It is found with the first large request, because loading the descriptors would delay the start.</summary>
    private MessageDescriptor Type => field ??= ((IMessage)marshaller.ContextualDeserializer(new EmptyPayload())!).Descriptor;

    private MessageParser Parser => field ??= Type.Parser.WithDiscardUnknownFields(true);

    public TRequest Parse(DeserializationContext context)
    {
        if (!s_isGenerated || context.PayloadLength <= SmallBytes) return marshaller.ContextualDeserializer(context);
        if (HasList() && WireReader.ExceedsFieldCount(context.PayloadAsNewBuffer(), MaxListFields))
            throw new Status(StatusCode.InvalidArgument, $"actorquorum: the request has more than {MaxListFields} fields").ToException();
        return (TRequest)Parser.ParseFrom(context.PayloadAsReadOnlySequence());
    }

    private bool HasList() => Type.Fields.InDeclarationOrder().Any(each => each.IsRepeated);

    private sealed class EmptyPayload : DeserializationContext
    {
        public override int PayloadLength => 0;

        public override byte[] PayloadAsNewBuffer() => [];

        public override ReadOnlySequence<byte> PayloadAsReadOnlySequence() => ReadOnlySequence<byte>.Empty;
    }
}
