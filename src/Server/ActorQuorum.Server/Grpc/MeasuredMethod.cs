using System.Buffers;
using ActorQuorum.Server.Metrics;
using Grpc.Core;

namespace ActorQuorum.Server.Grpc;

/// <summary>
/// Wraps the marshallers of a gRPC method, so that message sizes are recorded in the method's metrics and requests are parsed by
/// <see cref="RequestParser{TRequest}"/>.
/// </summary>
internal static class MeasuredMethod
{
    // Serializing is synchronous, so one instance for each thread is enough.
    [ThreadStatic]
    private static MeasuredContext? s_context;

    public static Method<TRequest, TResponse> Create<TRequest, TResponse>(Method<TRequest, TResponse> method, MethodMetrics metrics)
    {
        var (requests, responses) = (method.RequestMarshaller, method.ResponseMarshaller);
        var parser = new RequestParser<TRequest>(requests);
        return new(
            method.Type, method.ServiceName, method.Name,
            new(requests.ContextualSerializer, Read), new(Write, responses.ContextualDeserializer));

        TRequest Read(DeserializationContext context)
        {
            metrics.RecordReceived(context.PayloadLength);
            return parser.Parse(context);
        }

        void Write(TResponse response, SerializationContext context)
        {
            var measured = s_context ??= new();
            (measured.Inner, measured.SizeBytes) = (context, 0);
            try
            {
                responses.ContextualSerializer(response, measured);
                metrics.RecordSent(measured.SizeBytes);
            }
            finally
            {
                measured.Inner = null!;
            }
        }
    }

    private sealed class MeasuredContext : SerializationContext
    {
        public SerializationContext Inner { get; set; } = null!;

        public int SizeBytes { get; set; }

        public override void SetPayloadLength(int payloadLength) => Inner.SetPayloadLength(SizeBytes = payloadLength);

        public override IBufferWriter<byte> GetBufferWriter() => Inner.GetBufferWriter();

        public override void Complete() => Inner.Complete();

        public override void Complete(byte[] payload)
        {
            SizeBytes = payload.Length;
            Inner.Complete(payload);
        }
    }
}
