using System.Buffers;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Client.Transport;

/// <summary>
/// The gRPC method descriptors that the client calls. Most belong to etcd's API, and the rest to ActorQuorum's own services for write
/// sessions, processors, journals and batched calls.
/// </summary>
internal static class EtcdMethods
{
    private const string WritesService = "actorquorum.v1.Writes";

    private static readonly Method<ByteString, ByteString>?[] s_byKind = new Method<ByteString, ByteString>?[byte.MaxValue + 1];

    private static readonly Marshaller<ByteString> s_encoded = Marshallers.Create(
        static (bytes, context) =>
        {
            context.SetPayloadLength(bytes.Length);
            context.GetBufferWriter().Write(bytes.Span);
            context.Complete();
        },
        static context => UnsafeByteOperations.UnsafeWrap(context.PayloadAsNewBuffer()));

    public static Method<AuthenticateRequest, AuthenticateResponse> Authenticate { get; } =
        Create(MethodType.Unary, "etcdserverpb.Auth", nameof(Authenticate), AuthenticateRequest.Parser, AuthenticateResponse.Parser);

    public static Method<StatusRequest, StatusResponse> Status { get; } =
        Create(MethodType.Unary, "etcdserverpb.Maintenance", nameof(Status), StatusRequest.Parser, StatusResponse.Parser);

    public static Method<MemberListRequest, MemberListResponse> MemberList { get; } =
        Create(MethodType.Unary, "etcdserverpb.Cluster", nameof(MemberList), MemberListRequest.Parser, MemberListResponse.Parser);

    public static Method<LeaseKeepAliveRequest, LeaseKeepAliveResponse> LeaseKeepAlive { get; } = Create(
        MethodType.DuplexStreaming, "etcdserverpb.Lease", nameof(LeaseKeepAlive),
        LeaseKeepAliveRequest.Parser, LeaseKeepAliveResponse.Parser);

    public static Method<WatchRequest, WatchResponse> Watch { get; } =
        Create(MethodType.DuplexStreaming, "etcdserverpb.Watch", nameof(Watch), WatchRequest.Parser, WatchResponse.Parser);

    public static Method<RangeRequest, RangeResponse> Range { get; } =
        Create(MethodType.Unary, "etcdserverpb.KV", nameof(Range), RangeRequest.Parser, RangeResponse.Parser);

    public static Method<PutRequest, PutResponse> Put { get; } =
        Create(MethodType.Unary, "etcdserverpb.KV", nameof(Put), PutRequest.Parser, PutResponse.Parser);

    public static Method<OpenSessionRequest, OpenSessionResponse> OpenSession { get; } =
        Create(MethodType.Unary, WritesService, nameof(OpenSession), OpenSessionRequest.Parser, OpenSessionResponse.Parser);

    public static Method<CallBatch, AnswerBatch> Exchange => field ??=
        Create(MethodType.DuplexStreaming, "actorquorum.v1.Calls", nameof(Exchange), CallBatch.Parser, AnswerBatch.Parser);

    /// <summary>Returns the method that sends an encoded request of a kind, and leaves the response encoded.</summary>
    public static Method<ByteString, ByteString> For(CommandKind kind) => s_byKind[(int)kind] ??= kind switch
    {
        CommandKind.Range or CommandKind.Put or CommandKind.DeleteRange or CommandKind.Txn or CommandKind.Compact =>
            Encoded("KV", kind.ToString()),
        CommandKind.LeaseGrant or CommandKind.LeaseRevoke => Encoded("Lease", kind.ToString()),
        CommandKind.LeaseTimeToLive or CommandKind.LeaseKeys => Encoded("Lease", "LeaseTimeToLive"),
        CommandKind.Leases => Encoded("Lease", "LeaseLeases"),
        CommandKind.Process => new(MethodType.Unary, WritesService, "Process", s_encoded, s_encoded),
        _ when Command.IsForJournal(kind) => CreateForJournal(kind.ToString()),
        _ => throw new NotSupportedException($"a client cannot send a request of the kind {kind}; use a node in this process"),
    };

    /// <summary>Creates a method whose request and response are passed as raw bytes.</summary>
    public static Method<ByteString, ByteString> Encoded(string service, string name) =>
        new(MethodType.Unary, "etcdserverpb." + service, name, s_encoded, s_encoded);

    /// <summary>Renews a lease once, presenting etcd's keep-alive stream as a unary call.</summary>
    public static AsyncUnaryCall<LeaseKeepAliveResponse> KeepAlive(CallInvoker calls, long id, CallOptions options)
    {
        var stream = calls.AsyncDuplexStreamingCall(LeaseKeepAlive, null, options);
        return new(GetResponseAsync(), stream.ResponseHeadersAsync, stream.GetStatus, stream.GetTrailers, stream.Dispose);

        async Task<LeaseKeepAliveResponse> GetResponseAsync()
        {
            try
            {
                await stream.RequestStream.WriteAsync(new() { ID = id }).AnyContext();
                await stream.RequestStream.CompleteAsync().AnyContext();
            }
            catch (Exception e) when (e is IOException or InvalidOperationException)
            {
                // The connection failed. Reading the response reports the cause.
            }

            return await stream.ResponseStream.MoveNext(default).AnyContext()
                ? stream.ResponseStream.Current
                : throw new RpcException(new Status(StatusCode.Unavailable, "the node closed the stream without a response"));
        }
    }

    private static Method<TRequest, TResponse> Create<TRequest, TResponse>(
        MethodType type, string service, string name, MessageParser<TRequest> requests, MessageParser<TResponse> responses)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
        new(type, service, name, CreateMarshaller(requests), CreateMarshaller(responses));

    /// <summary>
    /// Creates a journal method, which wraps the encoded command in a <see cref="JournalRequest"/> and leaves the response encoded.
    /// </summary>
    private static Method<ByteString, ByteString> CreateForJournal(string name)
    {
        var requests = Marshallers.Create(
            static (ByteString batch) => new JournalRequest { Batch = batch }.ToByteArray(),
            static bytes => JournalRequest.Parser.ParseFrom(bytes).Batch);
        return new(MethodType.Unary, WritesService, name, requests, s_encoded);
    }

    private static Marshaller<T> CreateMarshaller<T>(MessageParser<T> parser)
        where T : class, IMessage<T> =>
        Marshallers.Create(static message => message.ToByteArray(), parser.ParseFrom);
}
