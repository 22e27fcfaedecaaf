using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Server.Errors;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Watches;

/// <summary>
/// Binds <see cref="WatchService"/> to gRPC with custom marshallers, in place of the generated base class, which would encode each event
/// again for every watch.
/// </summary>
internal static class WatchBinding
{
    // A valid request has only one field. The limit allows for fields that newer clients may add.
    private const int MaxFields = 8;

    // Discard unknown fields, which would take 40 times their encoded size in memory.
    private static readonly MessageParser<WatchRequest> s_parser = WatchRequest.Parser.WithDiscardUnknownFields(true);

    private static readonly Marshaller<WatchRequest> s_requests = new(
        static (_, _) => throw new NotSupportedException(), static context => Parse(context.PayloadAsNewBuffer()));

    private static readonly Marshaller<EncodedWatchResponse> s_responses =
        new(EncodedWatchResponse.Write, static _ => throw new NotSupportedException());

    public static void BindService(ServiceBinderBase binder, WatchService service) => binder.AddMethod(
        new Method<WatchRequest, EncodedWatchResponse>(
            MethodType.DuplexStreaming, "etcdserverpb.Watch", "Watch", s_requests, s_responses),
        service.WatchAsync);

    /// <exception cref="RpcException">The request has too many fields.</exception>
    /// <exception cref="InvalidProtocolBufferException">The request is malformed.</exception>
    public static WatchRequest Parse(byte[] request) => WireReader.ExceedsFieldCount(request, MaxFields)
        ? throw ErrorTable.Invalid($"a watch request has more than {MaxFields} fields")
        : s_parser.ParseFrom(request);
}
