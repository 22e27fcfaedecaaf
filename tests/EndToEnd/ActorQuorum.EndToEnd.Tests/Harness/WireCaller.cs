using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>The result of a gRPC call: its status code, its status message and, after a success, its response.</summary>
internal sealed record WireAnswer(int Code, string Text, IMessage? Message);

/// <summary>Makes unary gRPC calls by name, and returns errors as answers.</summary>
internal sealed class WireCaller : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly Marshaller<byte[]> Bytes = Marshallers.Create<byte[]>(bytes => bytes, bytes => bytes);

    private readonly GrpcChannel _channel;
    private readonly CallInvoker _invoker;

    public WireCaller(string address)
    {
        _channel = GrpcChannel.ForAddress("http://" + address, new() { MaxReceiveMessageSize = null });
        _invoker = _channel.CreateCallInvoker();
    }

    /// <param name="path">/package.Service/Method</param>
    /// <param name="request">The request.</param>
    /// <param name="parser">The parser of the response.</param>
    /// <exception cref="RpcException">The server did not answer.</exception>
    public async Task<WireAnswer> CallAsync(string path, IMessage request, MessageParser parser)
    {
        var names = path.Split('/');
        var method = new Method<byte[], byte[]>(MethodType.Unary, names[1], names[2], Bytes, Bytes);
        try
        {
            using var call = _invoker.AsyncUnaryCall(method, null, new(deadline: DateTime.UtcNow + Timeout), request.ToByteArray());
            return new WireAnswer(0, "", parser.ParseFrom(await call));
        }
        catch (RpcException e) when (e.Status.DebugException is null)
        {
            return new WireAnswer((int)e.StatusCode, e.Status.Detail, null);
        }
    }

    public void Dispose() => _channel.Dispose();
}
