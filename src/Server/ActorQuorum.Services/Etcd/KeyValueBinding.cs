using System.Buffers;
using ActorQuorum.Commands;
using ActorQuorum.Server.Calls;
using Grpc.Core;

namespace ActorQuorum.Server.Etcd;

/// <summary>
/// A KV or Lease response: a header, followed by the payload that the store has already encoded. The marshaller writes only the first
/// <c>WrittenBytes</c> of the payload, and the rest is sent as a <see cref="ClientCall.LargeResponse"/>.
/// </summary>
internal sealed record StoreResponse(ResponseHeaderValue Header, ReadOnlyMemory<byte> Payload, int WrittenBytes)
{
    public static Marshaller<StoreResponse> Marshaller { get; } = new(Write, static _ => throw new NotSupportedException());

    /// <summary>
    /// gRPC needs the whole payload in order to announce the message length, whereas the JSON gateway must get only the written part, which
    /// it parses.
    /// </summary>
    public static StoreResponse Create(ResponseHeaderValue header, ReadOnlyMemory<byte> payload, int writtenBytes, bool isJson) =>
        new(header, isJson ? payload[..writtenBytes] : payload, writtenBytes);

    private static void Write(StoreResponse response, SerializationContext context)
    {
        var headerBytes = response.Header.FieldSize;
        context.SetPayloadLength(headerBytes + response.Payload.Length);
        var writer = context.GetBufferWriter();
        response.Header.WriteField(writer.GetSpan(headerBytes)[..headerBytes]);
        writer.Advance(headerBytes);
        writer.Write(response.Payload.Span[..response.WrittenBytes]);
        context.Complete();
    }
}

/// <summary>
/// Binds <see cref="KeyValueService"/> to gRPC with raw bytes. Requests go to the log as the client sent them, and responses come
/// from the store already encoded. The generated base class would decode and re-encode both.
/// </summary>
internal static class KeyValueBinding
{
    private const string Service = "etcdserverpb.KV";

    private static readonly Marshaller<byte[]> s_requests = new(static (_, _) => throw new NotSupportedException(), ReadRequest);

    /// <summary>The service's methods, whose gRPC names equal these enum names.</summary>
    private static readonly CommandKind[] s_methods =
        [CommandKind.Range, CommandKind.Put, CommandKind.DeleteRange, CommandKind.Txn, CommandKind.Compact];

    public static void BindService(ServiceBinderBase binder, KeyValueService service)
    {
        foreach (var kind in s_methods)
            binder.AddMethod(
                new Method<byte[], StoreResponse>(MethodType.Unary, Service, kind.ToString(), s_requests, StoreResponse.Marshaller),
                (byte[] request, ServerCallContext context) => service.CallAsync(kind, request, context));
    }

    /// <summary>Returns the command kind of a KV method, or null for a method of another service.</summary>
    public static CommandKind? GetKind(IMethod method) => method.ServiceName == Service ? Enum.Parse<CommandKind>(method.Name) : null;

    private static byte[] ReadRequest(DeserializationContext context) => RequestBuffer.Create(context.PayloadAsReadOnlySequence());
}
