using ActorQuorum.Client.Sessions;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Tests.Clients;
using ActorQuorum.Tests.Models;
using Google.Protobuf;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// Part of <see cref="ClusterAffinity"/>: a second cluster responds beside members of the first. A client must follow a recovery
/// without an operator, and must not mistake a restore drill, a solo or a changed setting for a recovery.
/// </summary>
internal sealed class RecoveryScenarios(Random random, ulong seed, SessionFixture client)
{
    private const ulong RestoredTerm = 2_000_000_000;

    /// <summary>The nodes in random order. The second cluster takes the address of the first node.</summary>
    private readonly FakeServer[] _nodes = [.. client.Nodes.OrderBy(_ => random.Next())];
    private readonly FakeClusterState _old = client.Cluster;
    private readonly FakeClusterState _second = new(7) { Term = RestoredTerm, Members = [1] };

    public static async Task RunAsync(Random random, ulong seed)
    {
        var (addresses, members) = random.Pick((2, 3), (3, 3), (3, 5), (5, 5));
        using var client = new SessionFixture(random, addresses);
        client.Cluster.Members = [.. Enumerable.Range(1, members).Select(member => (ulong)member)];
        client.Cluster.Term = random.Pick(1ul, RestoredTerm / 2);
        var scenarios = new RecoveryScenarios(random, seed, client);
        await random.Pick<Func<Task>>(
            scenarios.StartAfterRecoveryAsync, scenarios.RunThroughRecoveryAsync, scenarios.RunThroughSplitOffAsync,
            scenarios.StartBesideDrillAsync, scenarios.RunBesideSoloAsync, scenarios.NameOtherClusterAsync)();
    }

    private async Task StartAfterRecoveryAsync()
    {
        LoseQuorum();
        StartSecond();
        _second.Members = random.Pick<ulong[]>([1], [9], _old.Members);
        if (_second.Members is [9]) _second.GetPeerUrl = _ => _old.GetPeerUrl(1);
        if (random.OneIn(3)) _old.Founding = _second.Founding = 0;
        if (_nodes[^1].Condition != NodeCondition.Leaderless && random.OneIn(2))
        {
            // Another machine has lost its disk, and bootstraps alone.
            _nodes[^1].Cluster = new(8) { Members = [3] };
            _nodes[^1].Condition = NodeCondition.Healthy;
        }

        await RequireAsync("a new client chooses the recovered cluster", _second);
        await SurviveSecondFaultAsync();
    }

    private async Task RunThroughRecoveryAsync()
    {
        if (random.OneIn(2)) await RequireAsync("a client starts", _old);
        LoseQuorum();
        await KeepWritingAsync(seconds: 1);
        StartSecond();
        var writing = KeepWritingAsync(seconds: 35);
        while (!writing.IsCompleted)
        {
            // A member without a leader still serves serializable reads.
            client.Session.OnClusterResponse(client.Session.Endpoints[0], hasQuorum: false);
            await PassAsync(1);
        }

        await writing;
        await RequireAsync("a running client follows a recovery", _second);
        await SurviveSecondFaultAsync();
    }

    /// <summary>The recovered node is down for a while, and the old members may even regain their quorum meanwhile.</summary>
    private async Task SurviveSecondFaultAsync()
    {
        if (random.OneIn(2)) client.SetAll(NodeCondition.Healthy);
        _nodes[0].Condition = random.Pick(NodeCondition.Down, NodeCondition.Hung);
        var effects = _old.Effects;
        await KeepWritingAsync(random.Pick(3, 30));
        _nodes[0].Condition = NodeCondition.Healthy;
        await RequireAsync("a client never returns to the predecessor", _second);
        Require("writes to the predecessor", effects, _old.Effects);
    }

    /// <summary>No member of the old cluster responds, so nothing is left for the client but the node that a solo has split off.</summary>
    private async Task RunThroughSplitOffAsync()
    {
        await RequireAsync("a client starts", _old);
        client.SetAll(NodeCondition.Down);
        await KeepWritingAsync(seconds: 1);
        var splitOff = new FakeClusterState(SoloClusterId.From(7)) { Term = RestoredTerm, Members = [1] };
        _nodes[0].Cluster = splitOff;
        _nodes[0].Condition = NodeCondition.Healthy;
        await KeepWritingAsync(seconds: 35);
        await RequireAsync("a running client follows a solo that is all it can reach", splitOff);
    }

    /// <summary>The client still lists the address of a removed member, which a restore drill or that member's own solo now uses.</summary>
    private async Task StartBesideDrillAsync()
    {
        _second.Members = random.Pick<ulong[]>([1], [9]);
        _second.GetPeerUrl = _ => _old.GetPeerUrl(9);
        LoseQuorum();
        StartSecond();
        await KeepWritingAsync(seconds: 30);
        client.SetAll(NodeCondition.Healthy);
        await RequireAsync("a drill attracts nobody during an outage", _old);
    }

    private async Task RunBesideSoloAsync()
    {
        _second.Members = random.Pick<ulong[]>([1], [9]);
        var isElecting = _nodes.Length == _old.Members.Length && random.OneIn(2);
        if (isElecting) client.SetAll(NodeCondition.Leaderless);
        StartSecond();
        await KeepWritingAsync(seconds: 1);
        client.SetAll(NodeCondition.Healthy);
        await PassAsync(61);

        // This write starts a survey, and no later request shows the client that its cluster still serves.
        await RequireAsync("a drill or a solo attracts nobody from a cluster with a quorum", _old);
        await PassAsync(1);
        RequireWarning(false);
        LoseQuorum();
        StartSecond();
        await KeepWritingAsync(seconds: 30);
        client.SetAll(NodeCondition.Healthy);
        await RequireAsync("an earlier drill or solo attracts nobody during an outage", _old);
    }

    private async Task NameOtherClusterAsync()
    {
        await RequireAsync("a client starts", _old);
        await PassAsync(61);
        await KeepWritingAsync(seconds: 1);
        var original = client.Settings;
        var other = new FakeServer(_second, 1) { Condition = NodeCondition.Down };
        _second.Term = 1;
        client.Routes["other:2379"] = [other];
        client.Settings = ["other:2379"];
        await KeepWritingAsync(seconds: 3);
        RequireWarning(false);
        other.Condition = NodeCondition.Healthy;
        await KeepWritingAsync(seconds: 7);
        RequireWarning(true);

        client.SetAll(NodeCondition.Down);
        await KeepWritingAsync(seconds: 5);
        client.SetAll(NodeCondition.Healthy);
        await RequireAsync("a short outage does not apply changed settings", _old);

        var isUndone = random.OneIn(2);
        if (isUndone) client.Settings = original;
        else LoseQuorum();
        await KeepWritingAsync(seconds: 35);
        await RequireAsync("the settings apply once the old cluster has no quorum", isUndone ? _old : _second);
        RequireWarning(false);
    }

    /// <summary>Leaves a minority of the old members running.</summary>
    private void LoseQuorum()
    {
        client.SetAll(random.Pick(NodeCondition.Down, NodeCondition.Hung));
        foreach (var node in _nodes.Skip(1).Take(random.Next(_old.Members.Length / 2) + 1)) node.Condition = NodeCondition.Leaderless;
    }

    private void StartSecond()
    {
        _nodes[0].Cluster = _second;
        _nodes[0].Condition = NodeCondition.Healthy;
    }

    private async Task KeepWritingAsync(int seconds)
    {
        var startedAt = Scheduler.Time.GetTimestamp();
        while (Scheduler.Time.GetElapsedTime(startedAt).TotalSeconds < seconds)
        {
            await WriteAsync();
            await PassAsync(0.5);
        }
    }

    /// <summary>Returns which cluster has accepted the write, or the error.</summary>
    private async Task<string> WriteAsync()
    {
        var rules = SessionFixture.CreateRules(RetryMode.Deduplicated);
        var request = ByteString.CopyFromUtf8("write");
        var call = client.Session.Runner.CallAsync(
            (endpoint, options) => SessionFixture.Start(endpoint, options, request), rules, default);
        await Task.WhenAny(call);
        return call.Exception?.InnerException?.Message ?? $"cluster {ResponseHeaders.ReadClusterId(await call)}";
    }

    private async Task RequireAsync(string property, FakeClusterState cluster) =>
        Require(property, $"cluster {cluster.Id}", await WriteAsync());

    private void RequireWarning(bool expected) =>
        Require("a warning that the settings name another cluster", expected, client.Session.Home.Mismatch.Warning is not null);

    private void Require<T>(string property, T expected, T actual) => Check.That(
        Equals(expected, actual),
        $"{property} (seed {seed}, {_nodes.Length} addresses, {_old.Members.Length} members): expected {expected}, but got {actual}");
}
