using ActorQuorum.Commands;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Tests.Clients;

/// <summary>The state that fake nodes share. It counts how often each request takes effect.</summary>
internal sealed class FakeClusterState(ulong id)
{
    private readonly HashSet<(long Session, long Number)> _results = [];
    private readonly Dictionary<ByteString, int> _effects = [];

    public ulong Id { get; } = id;

    /// <summary>Zero for etcd, which checks no mark, and for nodes that are still bootstrapping.</summary>
    public ulong Founding { get; set; } = id;

    public uint Level { get; set; } = 10;

    public bool IsBootstrapping { get; set; }

    public bool IsInMemory { get; set; }

    /// <summary>Null unless the cluster was created from the data of another one.</summary>
    public ClusterLineage? Record { get; private init; }

    public ulong Leader { get; set; } = 1;

    /// <summary>Sessions that began earlier have expired. Zero if there are no sessions, and null if the method is missing.</summary>
    public long? Since { get; set; } = 1;

    /// <summary>The error for a request for the list of members, or null.</summary>
    public RpcException? ListError { get; set; }

    public WriteNumber? LastNumber { get; private set; }

    /// <summary>Replaces <see cref="Apply"/> as the treatment of a request.</summary>
    public Func<FakeCall, Task<ByteString>>? Script { get; set; }

    public int Effects => _effects.Values.Sum();

    public ByteString Answer => new PutResponse { Header = new() { ClusterId = Id, MemberId = 1, Revision = 1 } }.ToByteString();

    /// <summary>Returns a cluster that an operator has just created from this one's data.</summary>
    public FakeClusterState Derive(ClusterIntent intent, ulong id)
    {
        var now = Scheduler.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var record = ClusterLineage.Of(new(Id, Founding), Record).Derive(intent, id, now);
        return new(record.Cluster.Id) { Record = record };
    }

    public int CountEffects(ByteString request) => _effects.GetValueOrDefault(request);

    public ByteString Apply(FakeCall call)
    {
        LastNumber = WriteNumber.TryRead(call.Headers.GetValueBytes(WriteEnvelope.NumberHeader), out var number) ? number : null;
        if (LastNumber?.Since < Since) throw new RpcException(new(StatusCode.Unavailable, EtcdErrors.SessionExpired));
        if (LastNumber is null || _results.Add((number.Session, number.Number))) _effects[call.Request] = CountEffects(call.Request) + 1;
        return Answer;
    }
}

/// <summary>One attempt, as a node sees it.</summary>
internal sealed record FakeCall(string Method, ByteString Request, Metadata Headers, CancellationToken Ended)
{
    public TaskCompletionSource<Metadata> ResponseHeaders { get; } = new();

    public bool IsQuorumCheck { get; init; }

    public Task HangAsync() => Delays.PassAsync(3600, Ended);
}
