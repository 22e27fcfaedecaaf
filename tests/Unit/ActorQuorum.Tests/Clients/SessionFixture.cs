using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Scheduling;
using ActorQuorum.TestKit.Cluster;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Tests.Clients;

/// <summary>A real session whose addresses lead to fake nodes.</summary>
internal sealed class SessionFixture : IDisposable
{
    private static readonly Method<ByteString, ByteString> s_method = EtcdMethods.Encoded("KV", "Txn");

    private readonly Login? _login;
    private int _requests;

    public SessionFixture(Random random, int addresses, bool prefersLeader = false, bool triesOnce = false, bool hasLogin = false)
    {
        Cluster = new((ulong)random.NextInt64(1, long.MaxValue));
        Nodes = [.. Enumerable.Range(1, addresses).Select(number => new FakeServer(Cluster, (ulong)number))];
        Routes = Nodes.Index().ToDictionary(node => GetAddress(node.Index), node => new List<FakeServer> { node.Item });
        Settings = [.. Routes.Keys];
        _login = hasLogin ? new("user", "password", Scheduler.Time) : null;
        Session = new([.. Settings.Select(Open)], prefersLeader, source: new(ReadOptions, Open)) { TriesOnce = triesOnce };
    }

    public FakeClusterState Cluster { get; }

    /// <summary>The first node of each address.</summary>
    public FakeServer[] Nodes { get; }

    public Dictionary<string, List<FakeServer>> Routes { get; }

    public string[]? Settings { get; set; }

    public int SettingsReads { get; private set; }

    public List<FakeChannel> Channels { get; } = [];

    public Session Session { get; }

    /// <summary>Runs a test in virtual time. The simulated node is stopped, because its ticks would cost more than the test.</summary>
    public static void Simulate(ulong seed, Func<ProgramContext, Task> test)
    {
        var cluster = new SimulatedCluster(1, seed);
        cluster.Crash(cluster.Nodes[0]);
        cluster.StartProgram("client").Run(test, withinSeconds: 10_000);
    }

    public static void Run(Func<Task> test) => Simulate(seed: 1, _ => test());

    public static string GetAddress(int index) => $"n{index + 1}:2379";

    public static CallRules CreateRules(RetryMode kind, double seconds = 10, Supervision supervision = Supervision.Hedges) =>
        new(kind, Deadline.After(TimeSpan.FromSeconds(seconds)), kind == RetryMode.AfterNoEffect ? Supervision.None : supervision)
        {
            HasEncodedHeader = true, NeedsLeader = true,
        };

    public static AsyncUnaryCall<ByteString> Start(Endpoint endpoint, CallOptions options, ByteString request) =>
        endpoint.Calls.AsyncUnaryCall(s_method, null, options, request);

    public void Dispose() => Session.Dispose();

    public void SetAll(NodeCondition condition)
    {
        foreach (var node in Nodes) node.Condition = condition;
    }

    public async Task RequireServiceAsync(RetryMode kind, double withinSeconds) =>
        (await CallAsync(CreateRules(kind))).RequireSuccess(withinSeconds);

    /// <summary>Checks the promises that hold for each call.</summary>
    public async Task<CallEnd> CallAsync(CallRules rules, CancellationToken cancellationToken = default)
    {
        var request = ByteString.CopyFromUtf8($"{++_requests}");
        var stay = Session.Home.Epoch;
        var call = rules.RetryMode == RetryMode.Stream
            ? Session.Runner.StreamAsync(ServeAsync, rules, Scheduler.Time, cancellationToken)
            : Session.Runner.CallAsync(StartAttempt, rules, cancellationToken);
        await Task.WhenAny(call);
        var end = new CallEnd(call.Exception?.InnerException as CallFailedException, rules.Deadline.Elapsed.TotalSeconds);
        if (end.Error is null && !stay.HasEnded) (await call).ShouldBe(Cluster.Answer, "another cluster has responded");
        if (rules.RetryMode != RetryMode.Stream) end.Seconds.ShouldBeInRange(0, rules.Deadline.Timeout.TotalSeconds + 0.05);
        if (rules.RetryMode is RetryMode.Idempotent or RetryMode.Stream) return end;

        var clusters = stay.HasEnded ? Nodes.Select(node => node.Cluster).Append(Cluster).Distinct() : [Cluster];
        var effects = clusters.Sum(cluster => cluster.CountEffects(request));
        effects.ShouldBeLessThanOrEqualTo(1, "a write has taken effect twice");
        if (end.Error is not { MayHaveEffect: true }) effects.ShouldBe(end.Error is null ? 1 : 0, $"the call ended with {end}");
        return end;

        AsyncUnaryCall<ByteString> StartAttempt(Endpoint endpoint, CallOptions options) => Start(endpoint, options, request);

        async Task<ByteString> ServeAsync(StreamAttempt attempt)
        {
            var answer = await attempt.Endpoint.CallAsync(StartAttempt, TimeSpan.FromMinutes(1), cancellationToken);
            attempt.OnProgress();
            return answer;
        }
    }

    private QuorumClientOptions? ReadOptions()
    {
        SettingsReads++;
        return Settings is null ? null : new() { Endpoints = Settings };
    }

    private Endpoint Open(string address) => new(address, _login, channels: (_, _, marks) =>
    {
        Channels.Add(new(Routes[address], marks));
        return Channels[^1];
    });
}

internal sealed record CallEnd(CallFailedException? Error, double Seconds)
{
    public void RequireSuccess(double withinSeconds) =>
        Assert.True(Error is null && Seconds <= withinSeconds, $"expected success within {withinSeconds} s, but got {this}");

    public void RequireFailure(CallFailure failure, double withinSeconds) =>
        Assert.True(Error?.Failure == failure && Seconds <= withinSeconds, $"expected {failure} within {withinSeconds} s, but got {this}");

    public override string ToString() => $"{(Error is null ? "success" : $"{Error.Failure} ({Error.Message})")} after {Seconds} s";
}
