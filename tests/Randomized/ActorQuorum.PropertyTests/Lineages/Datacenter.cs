using ActorQuorum.Configuration;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.TestKit.Cluster.Programs;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>Where an application runs, which matters during a partition.</summary>
internal enum Site
{
    Side0,
    Side1,
    BothSides,
}

/// <summary>The machines of one run, their network, the clusters that have existed on them, and the log of the steps.</summary>
internal sealed class Datacenter
{
    public const string DrillClusterName = "drill";

    private static readonly TimeSpan s_supervisorPeriod = TimeSpan.FromMilliseconds(50);

    private readonly Dictionary<(ulong Id, ulong BootstrapId), IntendedCluster> _clustersById = [];
    private readonly Dictionary<Machine, string> _lastExits = [];
    private readonly List<string> _log = [];
    private readonly ClientLink[] _links;
    private readonly ProgramHost _programs;

    public Datacenter(ulong seed)
    {
        // The simulated cluster supplies the clock, the network and the servers. The machines take over the addresses of its nodes, and
        // its invariants are off, because they assume a single history.
        Random = new((int)seed);
        var count = Random.Pick(3, 3, 5);
        Host = new(count + 1, seed);
        Host.Invariants.AllowForks();
        foreach (var node in Host.Nodes) Host.Crash(node);
        Router = new(Host, ClientRouterKind.Direct);
        _programs = new(Host);
        var resetsConnections = Random.OneIn(2);
        _links = [.. Enum.GetValues<Site>().Select(_ => new ClientLink(Host.Simulation, new(NextSeed()))
        {
            ResetsConnections = resetsConnections,
        })];

        var members = Host.Nodes[0].Options.Members.Take(count).ToArray();
        Machines = [.. Host.Nodes.Take(count).Select(node => new Machine(this, node.Number, node.Options with { Members = members }))];
        Spare = new(this, count + 1, Alone(Host.Nodes[count].Options));
        Supervise();
    }

    /// <summary>Raised before and after each change of the nodes or the network, and periodically.</summary>
    public event Action? Observed;

    /// <summary>Raised when a node has stopped itself, or has failed to start.</summary>
    public event Action<Machine, Exception>? NodeExited;

    public Random Random { get; }

    public SimulatedCluster Host { get; }

    public ClientRouter Router { get; }

    /// <summary>The machines that the configuration and all applications list.</summary>
    public Machine[] Machines { get; }

    /// <summary>A machine for drills, which nobody lists.</summary>
    public Machine Spare { get; }

    /// <summary>All clusters so far, in the order of their creation.</summary>
    public List<IntendedCluster> Clusters { get; } = [];

    /// <summary>The cluster that the operator wants the applications to use.</summary>
    public IntendedCluster Production => Clusters.Last(cluster => !cluster.IsFork && !cluster.IsAccident);

    public TimeSpan Now => Host.Now;

    public string Steps => string.Join('\n', _log);

    private IEnumerable<Machine> AllMachines => Machines.Append(Spare);

    public static string GetEndpoint(Machine machine) => $"{machine.Name}:2379";

    /// <summary>Returns a configuration that lists only the node itself.</summary>
    public static NodeOptions Alone(NodeOptions options) =>
        options with { Members = [options.Members.Single(member => member.Name == options.Name)] };

    public static bool Reaches(Site site, int? side) => side is null || site == Site.BothSides || (int)site == side;

    public static Site GetSite(Machine machine) => (Site)(machine.Side ?? 0);

    public ulong NextSeed() => (ulong)Random.NextInt64();

    public void Log(string text) => _log.Add(FormattableString.Invariant($"{Now.TotalSeconds,7:F2} s  {text}"));

    public ClientLink GetLink(Site site) => _links[(int)site];

    public ClientLink GetLink(Machine machine) => GetLink(GetSite(machine));

    public ProgramProcess CreateProgram(string name) => new(_programs, name, new SimulatedProcess(Host.Simulation, new(Host.Simulation)));

    public bool IsReplaced(IntendedCluster cluster) => Clusters.Exists(other => other.Replaces(cluster));

    public Machine? FindLeader(IntendedCluster cluster) =>
        AllMachines.Where(machine => machine.Cluster == cluster && machine.IsLeader).MaxBy(machine => machine.Node!.Term);

    /// <summary>Returns the cluster that has executed a write. Later clusters may have inherited the key.</summary>
    public IntendedCluster FindWriter(string key) => Clusters.First(cluster => cluster.KeysOfStoppedMembers.Contains(key)
        || AllMachines.Any(machine => machine.Directory.Cluster == cluster && machine.Node?.Read(key) is not null));

    /// <summary>Cuts these machines off from the others. An empty list heals the network.</summary>
    public void Partition(IReadOnlyCollection<Machine> cutOff)
    {
        Observe();
        foreach (var machine in AllMachines) machine.Side = cutOff.Count == 0 ? null : cutOff.Contains(machine) ? 1 : 0;
        Host.Network.Partition(
        [
            .. from source in AllMachines
               from target in AllMachines
               where !source.Reaches(target)
               from sourceId in GetMemberIds(source)
               from targetId in GetMemberIds(target)
               select (sourceId, targetId),
        ]);
        foreach (var site in Enum.GetValues<Site>())
        {
            var reached = AllMachines.Where(machine => Reaches(site, machine.Side)).Select(machine => machine.Name);
            GetLink(site).Partition("application", [["application", .. reached]]);
        }

        Observe();
    }

    /// <summary>Finds out which cluster each running node has joined or bootstrapped, from the IDs that Raft uses.</summary>
    public void Observe()
    {
        foreach (var machine in AllMachines)
        {
            if (machine.View is not { Core.BootstrapId: not 0 } view) continue;
            var id = (view.ClusterId, view.Core.BootstrapId);
            if (!_clustersById.ContainsKey(id)) _clustersById[id] = machine.Directory.Cluster ?? RecordBootstrap(machine);
            machine.Directory.Cluster = _clustersById[id];
            machine.Directory.CanVote = view.Core.CanVote;
            machine.Directory.IsCopy = machine.Node!.HasCopiedFiles;
            if (machine.MovedAside?.Cluster == machine.Cluster) machine.MovedAside = null;
        }

        Observed?.Invoke();
    }

    public void OnNodeExited(Machine machine, Exception error)
    {
        var isRepeated = _lastExits.GetValueOrDefault(machine) == error.Message;
        if (!isRepeated) Log($"  {machine} of {machine.Directory.Cluster} exits: {error.Message.Split(". ")[0]}");
        _lastExits[machine] = error.Message;
        NodeExited?.Invoke(machine, error);
    }

    public string Describe() => string.Join(", ", Machines.Select(machine =>
        $"{machine}: {machine.Directory.Cluster?.ToString() ?? "empty"}{(machine.Directory.IsCopy ? " copy" : "")} "
        + (machine.View is null ? "down" : machine.IsLeader ? "leader" : machine.IsVoting ? "voter" : "no voter")
        + (machine.Side == 1 ? " cut off" : "")));

    /// <summary>The simulated network addresses a node by its member ID, which depends on the cluster's name.</summary>
    private static IEnumerable<MemberId> GetMemberIds(Machine machine) =>
        new[] { machine.Options.ClusterName, DrillClusterName }.Select(name => ClusterIdentity.ComputeMemberId(name, machine.Name, ""));

    private IntendedCluster RecordBootstrap(Machine machine)
    {
        Clusters.Add(new(Clusters.Count));
        Log($"  {machine} bootstraps {Clusters[^1]}");
        return Clusters[^1];
    }

    private void Supervise() => Host.Simulation.After(s_supervisorPeriod, () =>
    {
        Observe();
        foreach (var machine in AllMachines) machine.Supervise();
        Supervise();
    });
}
