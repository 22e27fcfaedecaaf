using System.Buffers;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Dashboard.Wire;
using ActorQuorum.Server.Etcd.Wire;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using ActorQuorum.Server.Etcd.Wire.V3Lock;
using ActorQuorum.Server.Handling;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Metrics;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace ActorQuorum.Server.Gateway;

/// <summary>Invokes a gRPC service method in-process. A unary method reads one request and writes one response.</summary>
internal delegate Task GatewayCall(IAsyncStreamReader<IMessage> requests, IServerStreamWriter<IMessage> responses, ClientCall context);

/// <summary>A service method that the JSON gateway can invoke, with its schema and its metrics.</summary>
internal sealed record GatewayMethod(MethodDescriptor Descriptor, GatewayCall CallAsync, MethodMetrics Metrics)
{
    /// <summary>The gRPC method's full name, such as <c>/etcdserverpb.KV/Put</c>.</summary>
    public string Name => Metrics.Method.FullName;

    public bool IsStream => Descriptor.IsClientStreaming || Descriptor.IsServerStreaming;
}

/// <summary>
/// The table of service methods that the <see cref="JsonGateway"/> can invoke. It adapts each typed gRPC handler to a
/// <see cref="GatewayCall"/>, so that JSON calls pass through the same <see cref="CallHandler"/> as gRPC calls.
/// </summary>
internal sealed class GatewayMethods(CallHandler calls) : ServiceBinderBase
{
    private static readonly Dictionary<string, MethodDescriptor> s_descriptors =
        new[] { ServicesReflection.Descriptor, V3LockReflection.Descriptor, V3ElectionReflection.Descriptor, OverviewReflection.Descriptor }
            .SelectMany(file => file.Services)
            .SelectMany(service => service.Methods)
            .ToDictionary(method => $"/{method.Service.FullName}/{method.Name}", StringComparer.Ordinal);

    private readonly Dictionary<string, GatewayMethod> _methods = new(StringComparer.Ordinal);

    /// <summary>Returns the method that the gateway serves at an HTTP path, or null if there is none.</summary>
    public GatewayMethod? Find(string path) => GatewayRoutes.Find(path) is { } name ? _methods.GetValueOrDefault(name) : null;

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
        Add(method, async (requests, responses, context) =>
        {
            var request = await requests.MoveNext(context.CancellationToken) ? requests.Current : throw MissingRequest();
            var response = await calls.HandleAsync(Convert(request, method.RequestMarshaller), context, handler!);
            await responses.WriteAsync(Convert(response, method));
        });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
        Add(method, async (requests, responses, context) =>
        {
            var request = await requests.MoveNext(context.CancellationToken) ? requests.Current : throw MissingRequest();
            await calls.HandleAsync(
                Convert(request, method.RequestMarshaller), new ResponseWriter<TRequest, TResponse>(responses, method), context, handler!);
        });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
        Add(method, (requests, responses, context) => calls.HandleAsync(
            new CancellableRequests<TRequest>(new RequestReader<TRequest>(requests, method.RequestMarshaller)),
            new ResponseWriter<TRequest, TResponse>(responses, method), context, handler!));

    private static RpcException MissingRequest() => new(new Status(StatusCode.InvalidArgument, "EOF"));

    private void Add(IMethod method, GatewayCall call)
    {
        if (s_descriptors.TryGetValue(method.FullName, out var descriptor))
        {
            _methods.Add(method.FullName, new GatewayMethod(descriptor, call, new(method)));
        }
    }

    /// <summary>
    /// Converts a message to the service's request type. If the types differ, the message is encoded and passed to the marshaller.
    /// </summary>
    private static T Convert<T>(IMessage message, Marshaller<T> marshaller)
        where T : class =>
        message as T ?? marshaller.ContextualDeserializer(new EncodedPayload(message.ToByteArray()));

    private static IMessage Convert<TRequest, TResponse>(TResponse response, Method<TRequest, TResponse> method)
        where TResponse : class
    {
        if (response is IMessage message)
        {
            return message;
        }

        var bytes = new MessageWriter();
        method.ResponseMarshaller.ContextualSerializer(response, bytes);
        return s_descriptors[method.FullName].OutputType.Parser.ParseFrom(bytes.Written);
    }

    private sealed class RequestReader<T>(IAsyncStreamReader<IMessage> inner, Marshaller<T> marshaller) : IAsyncStreamReader<T>
        where T : class
    {
        public T Current => Convert(inner.Current, marshaller);

        public Task<bool> MoveNext(CancellationToken cancellationToken) => inner.MoveNext(cancellationToken);
    }

    private sealed class ResponseWriter<TRequest, TResponse>(IServerStreamWriter<IMessage> inner, Method<TRequest, TResponse> method)
        : IServerStreamWriter<TResponse>
        where TResponse : class
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(TResponse message) => inner.WriteAsync(Convert(message, method));
    }

    private sealed class MessageWriter : SerializationContext
    {
        private ArrayBufferWriter<byte> _bytes = new();

        public ReadOnlySpan<byte> Written => _bytes.WrittenSpan;

        public override void SetPayloadLength(int payloadLength) => _bytes = new(Math.Max(payloadLength, 1));

        public override IBufferWriter<byte> GetBufferWriter() => _bytes;

        public override void Complete()
        {
        }
    }
}
