using ActorQuorum.Client;
using ActorQuorum.ClientSimulation;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.Tests.Models;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// Injects one fault at a time, at a random moment, between a real client and a simulated cluster. Each call must end with the documented
/// result, within the documented time.
/// </summary>
internal sealed class CallOutcomes
{
    private readonly SimulatedCluster _cluster;
    private readonly ClientRouter _entrance;
    private readonly Users _users;
    private readonly SimulatedProgram _program;
    private readonly QuorumClient _client;
    private int _keys;
    private string? _removedAddress;

    private CallOutcomes(ulong seed)
    {
        _cluster = new(3, seed, node => node with { Limits = node.Limits with { WriteSessionTime = TimeSpan.FromSeconds(2) } });
        _entrance = new(_cluster, Random.OneIn(2) ? ClientRouterKind.Direct : (ClientRouterKind)Random.Next(4));
        _cluster.Servers.HasUsers = true;
        _users = new(_cluster);
        _cluster.RunUntilLeader();
        if (Random.OneIn(2)) _users.Enable();
        Wait(2);
        _program = _cluster.StartProgram("client");
        _client = Connect();
    }

    private Random Random => _cluster.Random;

    [PropertyTest("call-outcomes", seeds: 16)]
    public static void After_one_fault_a_call_ends_with_the_documented_result_in_time(ulong seed) => new CallOutcomes(seed).Run();

    private void Run()
    {
        for (var step = 0; step < 8; step++)
        {
            RequireService();
            Random.Pick<Action>(
                LoseAnswer, LoseRefusal, LoseAnswer, LoseAddress, StopAll, GiveUp, Refuse,
                StallApplying, ChangeLeader, Expire, OutlastLeaders)();
        }

        RequireService();
        Restore();
    }

    private static QuorumError? GetError(Task call) => call.Exception?.InnerException.ShouldBeOfType<QuorumException>().Error;

    private QuorumClientOptions ReadOptions() =>
        _entrance.Options with
        {
            User = _users.Name, Password = _users.Password, ReadAgain = ReadOptions,
            Endpoints = [.. _entrance.Options.Endpoints.Where(address => address != _removedAddress)],
        };

    private QuorumClient Connect() => _program.Run(async _ => _entrance.Connect(_program.Link, () => _program.Process, ReadOptions()));

    private void Wait(double seconds) => _cluster.RunFor(TimeSpan.FromSeconds(seconds));

    private Task Begin(Func<Task> call) => _program.Run(_ => Task.FromResult(call()));

    private Task BeginPut() => Begin(() => _client.Store.PutAsync($"{++_keys}", ""));

    private QuorumError? End(Task call, double withinSeconds)
    {
        _cluster.RunUntil(() => call.IsCompleted, "the call has ended", withinSeconds);
        return GetError(call);
    }

    private long ReadVersion() => _program.Run(_ => _client.Store.GetAsync($"{_keys}"))?.Version ?? 0;

    /// <summary>After a long pause, the write session has expired. Calls that overlap then open a stream.</summary>
    private void RequireService()
    {
        Wait(Random.Pick(1, 7));
        End(BeginPut(), 5).ShouldBeNull();
        End(Task.WhenAll([BeginPut(), .. Random.Few(4, BeginPut)]), 0.1).ShouldBeNull();
        (ReadVersion(), _program.Run(async _ => _client.State)).ShouldBe((1, QuorumClientState.Connected));
    }

    private void LoseAnswer()
    {
        var outage = TimeSpan.FromSeconds(Random.Pick(0.5, 6, 7, 12));
        _program.Link.InboundCutUntil = _cluster.Now + outage;
        var put = BeginPut();
        Wait(0.05);
        if (!Random.OneIn(3)) _program.Link.CutUntil = _cluster.Now + outage;
        End(put, 10).ShouldBeOneOf(null, outage.TotalSeconds < 1 ? null : QuorumError.OutcomeUnknown);
        ReadVersion().ShouldBe(1);
    }

    /// <summary>A streamed write stays in doubt if its address leaves the settings.</summary>
    private void LoseAddress()
    {
        for (var rounds = 20 + Random.Next(20); rounds > 0; rounds--)
        {
            End(Task.WhenAll(BeginPut(), BeginPut()), 0.1).ShouldBeNull();
            Wait(0.05);
        }

        Wait(0.8);
        _removedAddress = $"{_cluster.RunUntilLeader().Name}:2379";
        LoseAnswer();
        _removedAddress = null;
    }

    /// <summary>The retry of a refused write gets that refusal, and does not go on until its deadline.</summary>
    private void LoseRefusal()
    {
        var former = _cluster.RunUntilLeader();
        _cluster.Pause(former, TimeSpan.FromSeconds(1));
        var put = Begin(() => _client.Store.PutAsync("leased", "", lease: 404));
        Wait(Random.NextDouble() / 5);
        _cluster.Crash(former);
        _cluster.Restart(former);
        End(put, 6).ShouldBe(QuorumError.Refused);
    }

    private void StopAll()
    {
        foreach (var node in _cluster.Nodes) _cluster.Crash(node);
        Wait(3);
        var put = BeginPut();
        var isShort = Random.OneIn(2);
        Wait(isShort ? 2 : 10.1);
        _program.Run(async _ => _client.State).ShouldBe(QuorumClientState.CutOff);
        foreach (var node in _cluster.Nodes) _cluster.Restart(node);
        var error = End(put, isShort ? 8 : 0);

        // The error of a proxy does not say whether a node has received the write (docs/reference/client-failover.md).
        if (!isShort && _entrance.Kind == ClientRouterKind.Proxy) error.ShouldBeOneOf(QuorumError.NoLeader, QuorumError.OutcomeUnknown);
        else error.ShouldBe(isShort ? null : QuorumError.NoLeader);
        ReadVersion().ShouldBe(isShort ? 1 : 0);
    }

    private void GiveUp()
    {
        var client = Connect();
        if (Random.OneIn(2)) End(Begin(() => client.Store.PutAsync("first", "")), 5).ShouldBeNull();
        using var patience = new CancellationTokenSource();
        _program.Link.InboundCutUntil = _cluster.Now + TimeSpan.FromSeconds(5);
        var put = Begin(() => client.Store.PutAsync($"{++_keys}", "", patience.Token));
        Wait(Random.NextDouble() * 3);
        var cancels = Random.OneIn(2);
        if (cancels) _program.Run(async _ => patience.Cancel());
        else _program.Run(async _ => client.Dispose());
        var error = End(put, cancels ? 0.01 : 1);
        (put.IsCanceled, put.IsFaulted).ShouldBe((cancels, !cancels));
        Wait(5);
        ReadVersion().ShouldBeLessThanOrEqualTo(cancels || error == QuorumError.OutcomeUnknown ? 1 : 0);
    }

    private void Refuse() => End(Begin(() => _client.Store.PutAsync("leased", "", lease: 404)), 0.1).ShouldBe(QuorumError.Refused);

    /// <summary>A renewal waits for no earlier command, except for the revocation of its own lease.</summary>
    private void StallApplying()
    {
        var lease = _program.Run(_ => _client.Store.Leases.GrantAsync(TimeSpan.FromSeconds(5)));
        var leader = _cluster.RunUntilLeader();
        leader.Machine.HangDisk(TimeSpan.FromSeconds(0.3), isOnlyLog: true);
        var revokes = Random.OneIn(2);
        var write = revokes ? Begin(() => _client.Store.Leases.RevokeAsync(lease)) : BeginPut();
        Wait(0.05);
        var renewal = _cluster.Send(leader, RequestKind.Lease, Consistency.Linearizable, LeaseRequests.KeepAlive(lease, Caller.Process));
        _cluster.RunUntil(() => renewal.IsEnded, "the renewal has ended", revokes ? 2 : 0.1);
        renewal.Result!.IsSuccess.ShouldBe(!revokes);
        End(write, 2).ShouldBeNull();
    }

    /// <summary>A node repeats its open requests as soon as it knows the next leader.</summary>
    private void ChangeLeader()
    {
        var former = _cluster.RunUntilLeader();
        var put = Command.Encode(CommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8($"{++_keys}") }, Caller.Process);
        List<SimulatedRequest> requests = [];
        for (var left = 6; left > 0; left--)
        {
            if (left == 4) _cluster.Isolate(former);
            requests.Add(_cluster.Send(Random.Pick([former, .. _cluster.Nodes]), RequestKind.Command, Consistency.Linearizable, put));
            Wait(0.003);
        }

        _cluster.RunUntil(() => _cluster.Leader is { } next && next != former, "another node leads");
        _cluster.Heal();
        Wait(0.5);
        requests.ShouldAllBe(request => request.IsEnded);
        ReadVersion().ShouldBeInRange(requests.Count(request => request.Result is { IsSuccess: true }), requests.Count);
    }

    private void Expire()
    {
        var seconds = Random.Next(3, 8);
        var lease = _program.Run(_ => _client.Store.Leases.GrantAsync(TimeSpan.FromSeconds(seconds)));
        _program.Run(_ => _client.Store.PutAsync($"{++_keys}", "", lease));
        Wait(Random.NextDouble() * 2);
        _program.Run(_ => _client.Store.Leases.KeepAliveAsync(lease)).ShouldBe(TimeSpan.FromSeconds(seconds));
        Wait(seconds - 0.5);
        _program.Run(_ => _client.Store.Leases.GetAsync(lease))!.Keys.Count.ShouldBe(1);
        Wait(1);
        ReadVersion().ShouldBe(0);
        _program.Run(_ => _client.Store.Leases.KeepAliveAsync(lease)).ShouldBeNull();
    }

    /// <summary>An idle lease ends although no leader lasts for its whole time. A renewed one stays.</summary>
    private void OutlastLeaders()
    {
        var leases = _client.Store.Leases;
        var idle = _program.Run(_ => leases.GrantAsync(TimeSpan.FromSeconds(8)));
        var renewed = _program.Run(_ => leases.GrantAsync(TimeSpan.FromSeconds(8)));
        for (var term = 0; term < 5; term++)
        {
            Wait(6 + Random.NextDouble());
            _cluster.HandOver(_cluster.RunUntilLeader());
            _program.Run(_ => leases.KeepAliveAsync(renewed)).ShouldNotBeNull();
        }

        _program.Run(_ => leases.GetAsync(idle)).ShouldBeNull();
    }

    /// <summary>The client follows a restore. If the backup has an older password, its calls are rejected there.</summary>
    private void Restore()
    {
        var backup = ForeignClusterNode.SaveBackup(_cluster);
        var canLogIn = _users.Name is null || !Random.OneIn(3);
        if (!canLogIn) _users.ChangePassword();
        End(BeginPut(), 5).ShouldBeNull();
        var held = _program.Run(_ => new QuorumLocks(_client.Store, new() { TimeToLive = TimeSpan.FromHours(1) }).AcquireAsync("lock"));
        var watch = Begin(() => _client.Store.WatchAsync(StoreRange.StartingWith("none"), 1).GetAsyncEnumerator().MoveNextAsync().AsTask());
        Wait(Random.NextDouble() * 3);
        foreach (var node in _cluster.Nodes) _cluster.Crash(node);
        _cluster.Successor = _cluster.RestoreBackup(_cluster.Nodes[0], backup);
        _cluster.Successor.Start();
        Wait(10);
        _program.Run(async _ => held.IsHeld).ShouldBeFalse();
        watch.Exception.ShouldNotBeNull().InnerException.ShouldBeOfType<CompactedException>();
        if (canLogIn) ReadVersion().ShouldBe(0);
        End(BeginPut(), 10.1).ShouldBe(canLogIn ? null : QuorumError.Refused);
    }
}
