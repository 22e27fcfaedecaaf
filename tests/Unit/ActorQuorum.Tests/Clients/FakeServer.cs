using ActorQuorum.Client.Transport;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Grpc.Core;
using static ActorQuorum.Tests.Delays;

namespace ActorQuorum.Tests.Clients;

internal enum NodeCondition
{
    Healthy,

    /// <summary>Each answer takes longer than a quick probe.</summary>
    Slow,
    Hung,
    Down,
    Leaderless,
    Starting,
    WrongTls,

    /// <summary>The node does not serve this client's requests at this address.</summary>
    Forbidding,
}

/// <summary>Answers a client as a node in some condition would.</summary>
internal sealed class FakeServer(FakeClusterState cluster, ulong id)
{
    public FakeClusterState Cluster { get; set; } = cluster;

    public NodeCondition Condition { get; set; }

    /// <summary>The callers' requests that have arrived. Probes do not count.</summary>
    public int Requests { get; set; }

    /// <summary>The method of each call that has begun.</summary>
    public List<string> Methods { get; } = [];

    public Func<FakeCall, Task>? BeforeAsync { get; set; }

    public static RpcException NotConnected(bool isTlsError = false) =>
        new(new(StatusCode.Unavailable, "no connection", new NotConnectedException("no connection", cause: null, isTlsError)));

    public static RpcException NoLeader() => new(new(StatusCode.Unavailable, EtcdErrors.NoLeader));

    public static RpcException NoMethod() => new(new(StatusCode.Unimplemented, "unknown method"));

    public static RpcException Forbidden() => new(new(StatusCode.PermissionDenied, "actorquorum: not from this machine"));

    public static RpcException Reset() => new(new(StatusCode.Unavailable, "reset", new IOException("reset")));

    public int Count(string method) => Methods.Count(next => next == method);

    public async Task<object> AnswerAsync(FakeCall call, string? mark)
    {
        Methods.Add(call.Method);
        await PassAsync(Condition == NodeCondition.Slow ? 1.3 : 0.002, call.Ended);
        if (Condition is NodeCondition.Down or NodeCondition.WrongTls) throw NotConnected(Condition == NodeCondition.WrongTls);
        if (!call.Request.IsEmpty) Requests++;
        if (BeforeAsync is not null) await BeforeAsync(call);
        if (Condition == NodeCondition.Hung || (Condition == NodeCondition.Leaderless && call.IsQuorumCheck)) await call.HangAsync();
        if (Cluster.Founding != 0 && ClusterFingerprint.TryParse(mark, out var wanted) && wanted.Id != Cluster.Id)
            throw new RpcException(new(StatusCode.Unavailable, EtcdErrors.OtherCluster));
        var header = new ResponseHeader { ClusterId = Cluster.Id, MemberId = id };
        return call.Method switch
        {
            nameof(EtcdMethods.Status) => GetStatus(header),
            nameof(EtcdMethods.MemberList) => Cluster.ListError is { } error ? throw error : ListMembers(header),
            nameof(EtcdMethods.OpenSession) => new OpenSessionResponse { Since = Cluster.Since ?? throw NoMethod() },
            _ => await ServeAsync(call),
        };
    }

    private StatusResponse GetStatus(ResponseHeader header)
    {
        var status = new StatusResponse { Header = header, Leader = Condition == NodeCondition.Leaderless ? 0 : Cluster.Leader };
        if (Condition == NodeCondition.Starting) status.Errors.Add($"n{id}{EtcdErrors.Starting}it reads its log");
        return status;
    }

    private MemberListResponse ListMembers(ResponseHeader header) => new()
    {
        Header = header,
        Founding = Cluster.Founding,
        FeatureLevel = Cluster.Founding != 0 || Cluster.IsBootstrapping ? Cluster.Level : 0,
        Lineage = ByteString.CopyFrom(Cluster.Record?.Encode() ?? []),
        IsInMemory = Cluster.IsInMemory,
    };

    private async Task<object> ServeAsync(FakeCall call)
    {
        if (Condition == NodeCondition.Forbidding) throw Forbidden();
        if (Condition is not (NodeCondition.Leaderless or NodeCondition.Starting))
            return Cluster.Script is { } script ? await script(call) : Cluster.Apply(call);

        // Such a node holds a request for a while.
        await PassAsync(0.9, call.Ended);
        throw NoLeader();
    }
}
