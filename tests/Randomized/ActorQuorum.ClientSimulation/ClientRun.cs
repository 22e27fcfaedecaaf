using ActorQuorum.Client;
using ActorQuorum.ClientSimulation.Workloads;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;

namespace ActorQuorum.ClientSimulation;

/// <summary>One seed: services with real clients, in a random environment, under faults.</summary>
internal sealed class ClientRun
{
    private const int Faults = 3;
    private static readonly TimeSpan s_rush = TimeSpan.FromMilliseconds(400);

    /// <summary>Longer than a request's timeout and a lock's lease, so that waiting for the end of a fault does not help.</summary>
    private static readonly TimeSpan s_fault = TimeSpan.FromSeconds(14);
    private static readonly TimeSpan s_calm = TimeSpan.FromSeconds(8);

    /// <summary>The time that restarted nodes need for an election, and a balancer for noticing them.</summary>
    private static readonly TimeSpan s_return = TimeSpan.FromSeconds(3);

    private readonly SimulatedCluster _cluster;
    private readonly ClientRouter _entrance;
    private readonly Excuses _excuses;
    private readonly Users _users;
    private readonly KeyWorkload _keys = new();
    private readonly LeaderWorkload _leaders = new();
    private readonly LockWorkload _locks;
    private readonly List<(SimulatedProgram Program, Service Service)> _services = [];
    private Storm? _storm;

    private ClientRun(ulong seed, int nodes)
    {
        _cluster = new(nodes, seed);
        _entrance = new(_cluster, Pick(Enum.GetValues<ClientRouterKind>()));
        _cluster.Servers.HasUsers = true;
        _locks = new(Pick(Enum.GetValues<LockKind>()));
        _excuses = new(_cluster);
        _users = new(_cluster);
    }

    /// <summary>Runs a seed. The result has only types of .NET, so that a test can get it from a build with a bug.</summary>
    /// <returns>The violated guarantee or null, and a description of the run.</returns>
    public static (string? Violated, string Report) Execute(ulong seed) =>
        Execute(seed, nodes: (seed % 8) switch { 4 => 2, 7 => 1, _ => 3 }, run => run.Run());

    /// <summary>Does the same with five nodes, many callers, and faults that overlap.</summary>
    public static (string? Violated, string Report) ExecuteStorm(ulong seed) => Execute(seed, nodes: 5, run => run.RunStorm());

    private static (string? Violated, string Report) Execute(ulong seed, int nodes, Action<ClientRun> script)
    {
        var run = new ClientRun(seed, nodes);
        var title = $"seed {seed}, {run._entrance.Kind}";
        try
        {
            script(run);
            return (null, $"{title}: {run._keys.Writes} writes, {run._locks.Taken} locks, {run._leaders.Terms} terms, "
                + $"trace {run._cluster.TraceHash:x}");
        }
        catch (Exception error) when (error is GuaranteeViolationException or SimulationFailedException or TimeoutException)
        {
            var violation = error as GuaranteeViolationException;
            var events = string.Join('\n', run._cluster.LastEvents);
            return (violation?.Guarantee ?? "NoUnexpectedError",
                $"{title}, after {run._cluster.Now.TotalSeconds:0.000} s: {violation?.Message ?? error.ToString()}\n{events}");
        }
    }

    private void Start()
    {
        _cluster.RunUntilLeader();
        if (Pick([true, false])) _users.Enable();
        _cluster.RunFor(TimeSpan.FromSeconds(2));
        AddService();
        AddService();
        _cluster.RunFor(TimeSpan.FromSeconds(1));
    }

    private void RunStorm()
    {
        _keys.PutsAtOnce = 4 << _cluster.Random.Next(4);
        _storm = new(_cluster, _entrance, _excuses);
        Start();
        var crowds = _services.ConvertAll(next => new CrowdWorkload(next.Service));
        foreach (var ((program, service), crowd) in _services.Zip(crowds))
        {
            program.Run(async _ => _locks.Start(service));
            program.Run(async _ => crowd.Start());
        }

        _cluster.RunFor(TimeSpan.FromSeconds(2));
        _storm.Run(_services.ConvertAll(next => next.Program));
        _cluster.RunFor(s_fault);
        crowds.ForEach(crowd => crowd.IsEnding = true);
        _cluster.RunUntil(() => crowds.TrueForAll(crowd => crowd.Running == 0), "all calls have ended", withinSeconds: 30);
        _services[0].Program.Run(_ => _keys.CheckAllAsync(_services[0].Service));
    }

    private void Run()
    {
        Start();
        var contenders = 1 << _cluster.Random.Next(7);
        var wait = TimeSpan.FromMilliseconds(Pick([0, 0, 5]));
        var alone = Rush(1, wait);
        var together = Rush(contenders, wait);
        if (alone == 0 || 2 * together < alone)
            throw new GuaranteeViolationException("FreeLocksAreTaken", $"one caller wins {alone} times, and {contenders} win {together}");
        _services[0].Program.Run(_ => LockWorkload.TryBesideRefusedAsync(_services[0].Service));
        foreach (var (program, service) in _services) program.Run(async _ => _locks.Start(service));
        for (var i = 0; i < Faults; i++)
        {
            _cluster.RunFor(TimeSpan.FromMilliseconds(_cluster.Random.Next(2000)));
            Pick<Action>([CutNode, PauseNode, CrashNode, LoseQuorum, CutClient, SlowClient, BlockPool, CloseEntrance, ChangePassword])();
            _cluster.RunFor(s_calm);
        }

        MeetStranger(Pick([ForeignClusterKind.Empty, ForeignClusterKind.Drill, ForeignClusterKind.Twin]));
    }

    /// <summary>A second cluster takes the address of one node. Then the other nodes restart, in turn or together.</summary>
    private void MeetStranger(ForeignClusterKind kind)
    {
        var stranger = ForeignCluster.Start(_cluster, kind);
        var keys = CountKeys(stranger.Node);
        var displaced = Pick(_cluster.Nodes);
        _cluster.TraceFault($"a second cluster ({kind}) takes the address of {displaced.Name}");
        _entrance.ForeignNodes[displaced.Name] = stranger;
        if (_cluster.Nodes.Count == 1) _excuses.Add(client: null, TimeSpan.FromHours(1));

        if (Pick([true, false]))
        {
            Restart(_cluster.Nodes, s_fault);
        }
        else
        {
            foreach (var node in _cluster.Nodes) Restart([node], TimeSpan.FromSeconds(1));
        }

        // A new client chooses the cluster at most of its addresses, so it needs three (docs/reference/client-failover.md, "Limitations").
        if (_entrance.Kind == ClientRouterKind.Direct && _cluster.Nodes.Count > 2) AddService();
        _cluster.RunFor(s_calm);
        if (CountKeys(stranger.Node) != keys)
            throw new GuaranteeViolationException("ClientsStayWithTheirCluster", "a write has taken effect on the second cluster");
    }

    private static long CountKeys(SimulatedNode node) => node.Actors!.View.State.View.Keys.Count(KeyWorkload.Keys.Interval);

    private void Restart(IReadOnlyList<SimulatedNode> nodes, TimeSpan downtime)
    {
        ExcuseIfNoQuorumRemains(nodes.Count, downtime);
        foreach (var node in nodes) _cluster.Crash(node);
        _cluster.RunFor(downtime);
        foreach (var node in nodes) _cluster.Restart(node);
        _cluster.RunFor(Excuses.MaxSearch);
    }

    private void ExcuseIfNoQuorumRemains(int failedNodes, TimeSpan duration)
    {
        if (2 * failedNodes >= _cluster.Nodes.Count) _excuses.Add(client: null, duration + s_return);
    }

    private T Pick<T>(IReadOnlyList<T> choices) => choices[_cluster.Random.Next(choices.Count)];

    private QuorumClientOptions ReadOptions() =>
        (_storm?.Options ?? _entrance.Options) with { User = _users.Name, Password = _users.Password, ReadAgain = ReadOptions };

    private void AddService()
    {
        var program = _cluster.StartProgram($"service{_services.Count + 1}");
        program.Run(async context =>
        {
            var client = _entrance.Connect(program.Link, () => program.Process, ReadOptions());
            var service = new Service(context, client, new(client.Store), _excuses);
            _services.Add((program, service));
            client.Gateway.Epoch!.Ended.Register(
                () => service.Start(async _ => service.Check(false, "ClientsStayWithTheirCluster", "it has moved to another cluster")));
            _keys.Start(service);
            _leaders.Start(service);
        });
    }

    /// <summary>Returns how often the callers get the lock.</summary>
    private int Rush(int callers, TimeSpan wait)
    {
        var before = _locks.Taken;
        var until = _cluster.Now + s_rush;
        for (var i = 0; i < callers; i++)
        {
            var (program, service) = Pick(_services);
            program.Run(async _ => service.Start(_ => _locks.RushAsync(service, wait, until)));
        }

        _cluster.RunFor(2 * s_rush);
        return _locks.Taken - before;
    }

    private void CutNode()
    {
        ExcuseIfNoQuorumRemains(failedNodes: 1, s_fault);
        _cluster.Isolate(Pick(_cluster.Nodes));
        RunDuringFault();
        _cluster.Heal();
    }

    private void PauseNode()
    {
        ExcuseIfNoQuorumRemains(failedNodes: 1, s_fault);
        _cluster.Pause(Pick(_cluster.Nodes), s_fault);
        RunDuringFault();
    }

    private void CrashNode() => Crash([Pick(_cluster.Nodes)]);

    private void LoseQuorum() => Crash([.. _cluster.Nodes.Except([Pick(_cluster.Nodes)])]);

    private void Crash(SimulatedNode[] nodes)
    {
        ExcuseIfNoQuorumRemains(nodes.Length, s_fault);
        foreach (var node in nodes) _cluster.Crash(node);
        RunDuringFault();
        foreach (var node in nodes) _cluster.Restart(node);
    }

    private void CutClient()
    {
        Cut(Pick(_services).Program);
        RunDuringFault();
    }

    private void Cut(SimulatedProgram program)
    {
        _cluster.TraceFault($"cut off {program.Name}");
        program.Link.CutUntil = _cluster.Now + s_fault;
        _excuses.Add(program.Name, s_fault);
    }

    private void SlowClient()
    {
        var program = Pick(_services).Program;
        _cluster.TraceFault($"slow down the link of {program.Name}");
        program.Link.MaxSlowLatency = TimeSpan.FromMilliseconds(200);
        program.Link.SlowUntil = _cluster.Now + s_fault;
        RunDuringFault();
    }

    /// <summary>The service must keep its locks. If it is also cut off, it must learn of their loss in time.</summary>
    private void BlockPool()
    {
        var program = Pick(_services).Program;
        _cluster.BlockPool(program, s_fault);
        _excuses.AddBlockedPool(program.Name, s_fault);
        if (Pick([true, false])) Cut(program);
        _cluster.RunFor(s_fault);
    }

    private void CloseEntrance()
    {
        _cluster.TraceFault($"refuse new connections and proxied calls");
        _entrance.ClosedUntil = _cluster.Now + TimeSpan.FromSeconds(2);
    }

    private void ChangePassword()
    {
        if (_users.Name is null) return;
        _cluster.TraceFault($"change the password");
        _users.ChangePassword();
    }

    /// <summary>Sometimes, a service starts during the fault, or the host of a leader service stops.</summary>
    private void RunDuringFault()
    {
        var before = TimeSpan.FromMilliseconds(_cluster.Random.Next(3000));
        _cluster.RunFor(before);
        var endsAt = _cluster.Now + s_fault - before;
        if (_cluster.Random.Next(3) == 0) AddService();
        var (program, service) = Pick(_services);
        if (_cluster.Random.Next(2) == 0) program.Run(async _ => service.Start(_leaders.RestartAsync));
        _cluster.RunFor(endsAt - _cluster.Now);
    }
}
