using System.Globalization;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>One connection to one member. Unlike <c>QuorumClient</c>, it never repeats a call, so it hides no failure.</summary>
internal sealed class NodeConnection(int member) : IDisposable
{
    /// <summary>Longer than the nodes' own timeout, so that their error explains a failure.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(15);

    private static readonly Marshaller<byte[]> s_bytes = Marshallers.Create(bytes => bytes, bytes => bytes);

    private readonly GrpcChannel _channel = GrpcChannel.ForAddress(
        $"http://{PressureCluster.GetClientAddress(member)}",
        new()
        {
            HttpHandler = new SocketsHttpHandler { UseProxy = false },
            DisposeHttpClient = true,
            MaxReceiveMessageSize = null,
            MaxReconnectBackoff = TimeSpan.FromSeconds(1),
        });

    public string Name => $"n{member}";

    public static ByteString Key(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>Returns the encoded answer, because that of a nested transaction is slow to parse.</summary>
    public async Task<byte[]> SendAsync(IMessage request, CancellationToken cancellationToken)
    {
        var (service, name) = request switch
        {
            RangeRequest => ("KV", "Range"),
            PutRequest => ("KV", "Put"),
            DeleteRangeRequest => ("KV", "DeleteRange"),
            TxnRequest => ("KV", "Txn"),
            CompactionRequest => ("KV", "Compact"),
            LeaseGrantRequest => ("Lease", "LeaseGrant"),
            LeaseRevokeRequest => ("Lease", "LeaseRevoke"),
            LeaseTimeToLiveRequest => ("Lease", "LeaseTimeToLive"),
            StatusRequest => ("Maintenance", "Status"),
            HashKVRequest => ("Maintenance", "HashKV"),
            _ => throw new ArgumentException($"There is no method for {request.GetType().Name}.", nameof(request)),
        };
        var method = new Method<byte[], byte[]>(MethodType.Unary, $"etcdserverpb.{service}", name, s_bytes, s_bytes);
        using var call = _channel.CreateCallInvoker().AsyncUnaryCall(method, null, Limit(cancellationToken), request.ToByteArray());
        return await call;
    }

    public async Task<T> AskAsync<T>(IMessage request, CancellationToken cancellationToken)
        where T : IMessage, new()
    {
        var answer = new T();
        answer.MergeFrom(await SendAsync(request, cancellationToken));
        return answer;
    }

    /// <summary>Returns the revision of a linearizable read.</summary>
    public async Task<long> GetRevisionAsync(CancellationToken cancellationToken) =>
        (await AskAsync<RangeResponse>(new RangeRequest { Key = Key("revision") }, cancellationToken)).Header.Revision;

    /// <summary>Returns false if the lease has ended.</summary>
    public async Task<bool> RenewAsync(long lease, CancellationToken cancellationToken)
    {
        using var call = _channel.CreateCallInvoker().AsyncDuplexStreamingCall(EtcdMethods.LeaseKeepAlive, null, Limit(cancellationToken));
        await call.RequestStream.WriteAsync(new() { ID = lease }, cancellationToken);
        if (!await call.ResponseStream.MoveNext(cancellationToken)) throw new RpcException(new(StatusCode.Unavailable, "no answer"));
        return call.ResponseStream.Current.TTL > 0;
    }

    public AsyncDuplexStreamingCall<WatchRequest, WatchResponse> Watch(TimeSpan time, CancellationToken cancellationToken) =>
        _channel.CreateCallInvoker()
            .AsyncDuplexStreamingCall(EtcdMethods.Watch, null, new(null, DateTime.UtcNow + time, cancellationToken));

    /// <summary>Returns the sum of the metrics with these Prometheus names.</summary>
    public async Task<long> SumMetricsAsync(IReadOnlyList<string> names, CancellationToken cancellationToken)
    {
        var samples = (await GetMetricsAsync(cancellationToken)).ToLookup(line => line.Split(' ', '{')[0], line => line.Split(' ')[^1]);
        return (long)names.Sum(name => double.Parse(samples[name].Single(), CultureInfo.InvariantCulture));
    }

    public async Task<bool> HasProblemAsync(string kind, CancellationToken cancellationToken) =>
        (await GetMetricsAsync(cancellationToken)).Contains($$"""actorquorum_problem{kind="{{kind}}"} 1""");

    public void Dispose() => _channel.Dispose();

    private static CallOptions Limit(CancellationToken cancellationToken) => new(null, DateTime.UtcNow + s_timeout, cancellationToken);

    private async Task<string[]> GetMetricsAsync(CancellationToken cancellationToken)
    {
        using var handler = new SocketsHttpHandler { UseProxy = false };
        using var http = new HttpClient(handler);
        var text = await http.GetStringAsync(new Uri($"http://{PressureCluster.GetClientAddress(member)}/metrics"), cancellationToken);
        return text.Split('\n');
    }
}
