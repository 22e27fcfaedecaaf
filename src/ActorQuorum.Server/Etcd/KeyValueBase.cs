using System.Buffers;
using ActorQuorum.Commands;
using ActorQuorum.Server.Calls;
using Grpc.Core;

namespace ActorQuorum.Server.Etcd;

/// <summary>
/// A response from the store: a header, followed by the already encoded payload. The marshaller writes only the first
/// <c>WrittenBytes</c> of the payload. The rest is sent as a <see cref="LongAnswer"/>.
/// </summary>
internal sealed record StoreAnswer(AnswerHeader Header, ReadOnlyMemory<byte> Payload, int WrittenBytes);

/// <summary>
/// A base class for etcd's KV service that works on raw bytes. Requests go to the log as the client sent them, and responses come
/// from the store already encoded. The generated base class would decode and re-encode both.
/// </summary>
internal abstract class KeyValueBase
{
    private const string Service = "etcdserverpb.KV";

    private static readonly Marshaller<byte[]> s_requests = new(static (_, _) => throw new NotSupportedException(), ReadRequest);
    private static readonly Marshaller<StoreAnswer> s_answers = new(WriteAnswer, static _ => throw new NotSupportedException());

    public static void BindService(ServiceBinderBase binder, KeyValueBase service)
    {
        Add(binder, nameof(Range), service.Range);
        Add(binder, nameof(Put), service.Put);
        Add(binder, nameof(DeleteRange), service.DeleteRange);
        Add(binder, nameof(Txn), service.Txn);
        Add(binder, nameof(Compact), service.Compact);
    }

    public abstract Task<StoreAnswer> Range(byte[] request, ServerCallContext context);

    public abstract Task<StoreAnswer> Put(byte[] request, ServerCallContext context);

    public abstract Task<StoreAnswer> DeleteRange(byte[] request, ServerCallContext context);

    public abstract Task<StoreAnswer> Txn(byte[] request, ServerCallContext context);

    public abstract Task<StoreAnswer> Compact(byte[] request, ServerCallContext context);

    private static void Add(ServiceBinderBase binder, string name, UnaryServerMethod<byte[], StoreAnswer> handler) =>
        binder.AddMethod(new Method<byte[], StoreAnswer>(MethodType.Unary, Service, name, s_requests, s_answers), handler);

    /// <summary>Copies a request once, into an array that has room for the prefix of a command.</summary>
    private static byte[] ReadRequest(DeserializationContext context)
    {
        var buffer = GC.AllocateUninitializedArray<byte>(Command.PrefixBytes + context.PayloadLength);
        context.PayloadAsReadOnlySequence().CopyTo(buffer.AsSpan(Command.PrefixBytes));
        return buffer;
    }

    private static void WriteAnswer(StoreAnswer answer, SerializationContext context)
    {
        var headerBytes = answer.Header.FieldSize;
        context.SetPayloadLength(headerBytes + answer.Payload.Length);
        var writer = context.GetBufferWriter();
        answer.Header.WriteField(writer.GetSpan(headerBytes)[..headerBytes]);
        writer.Advance(headerBytes);
        writer.Write(answer.Payload.Span[..answer.WrittenBytes]);
        context.Complete();
    }
}
