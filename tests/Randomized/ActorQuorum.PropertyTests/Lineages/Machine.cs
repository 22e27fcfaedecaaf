using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Replicas;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.TestKit.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>
/// A machine with a fixed address, which runs a node on whichever data directory it has, so that old and new clusters meet at the same
/// addresses. Its supervisor restarts a node that exits, like systemd.
/// </summary>
internal sealed class Machine(Datacenter datacenter, int number, NodeOptions options)
{
    private static readonly TimeSpan s_restartDelay = TimeSpan.FromSeconds(2);

    private SimulatedProcess? _joiner;
    private TimeSpan _restartAt;

    public string Name => options.Name;

    /// <summary>The machine's usual configuration.</summary>
    public NodeOptions Options => options;

    public NodeDirectory Directory { get; private set; } = new(new(datacenter.NextSeed()), options);

    /// <summary>
    /// The directory that a restore has moved out of the way, or null. It is deleted once the machine runs its cluster again, because it
    /// would then be an old disk that no member can detect, after which tokens may repeat (docs/reference/recovery.md, "Rollbacks").
    /// </summary>
    public NodeDirectory? MovedAside { get; set; }

    /// <summary>The setting <c>cluster.join</c>. Without it, a node with an empty directory tries to bootstrap a cluster.</summary>
    public IReadOnlyList<Machine> JoinAddresses { get; set; } = [];

    /// <summary>The machine's side of the partition, or null if there is no partition.</summary>
    public int? Side { get; set; }

    /// <summary>Whether the supervisor keeps the node running.</summary>
    public bool IsOn { get; private set; }

    /// <summary>The node's current process, or null.</summary>
    public SimulatedNode? Node { get; private set; }

    /// <summary>The state that the running node has published, or null.</summary>
    public ReplicaView? View => Node is { IsRunning: true } ? Node.Actors!.View : null;

    /// <summary>The cluster for which a node responds at this address, or null if the node is down or has no data yet.</summary>
    public IntendedCluster? Cluster => View is { Core.BootstrapId: not 0 } ? Directory.Cluster : null;

    public bool IsVoting => Cluster is not null && View!.Core.CanVote;

    public bool IsLeader => IsVoting && Node!.Role == Role.Leader;

    public bool Reaches(Machine other) => Side == other.Side;

    public void TurnOn()
    {
        IsOn = true;
        if (Node is not null || _joiner is not null) return;
        if (Joiner.IsNeeded(this)) _joiner = Joiner.Start(datacenter, this, OnJoinEnded);
        else Start(Directory.Options);
    }

    public void TurnOff()
    {
        IsOn = false;
        Kill();
    }

    /// <summary>Stops the node, and replaces its data directory.</summary>
    public void Mount(NodeDirectory directory)
    {
        TurnOff();
        Directory = directory;
    }

    public void Wipe(NodeOptions? configuration = null) => Mount(new(new(datacenter.NextSeed()), configuration ?? options));

    public void Supervise()
    {
        if (Node is { Failure: { } failure }) OnExit(failure);
        if (IsOn && datacenter.Now >= _restartAt) TurnOn();
    }

    public override string ToString() => Name;

    private void OnJoinEnded(ClusterJoin? join)
    {
        Kill();
        if (join is not null) Start(Directory.Options with { Join = join });
    }

    private void Start(NodeOptions configuration)
    {
        var host = datacenter.Host;
        var node = new SimulatedNode(number, host.Simulation, host.Network, configuration, host.Invariants, NullLogger.Instance)
        {
            Disk = Directory.Disk,
            HasCopiedFiles = Directory.IsCopy,
            RepairRequested = asking => host.Simulation.After(TimeSpan.Zero, () => Repair(asking)),
        };

        // The simulator lets a node discard its directory only if the machine has had a newer one, which a single process cannot know.
        node.Machine.RecordIncarnation(ulong.MaxValue);
        try
        {
            node.Start();
        }
        catch (IOException error)
        {
            Directory.Disk.Crash(CrashMode.ProcessOnly);
            OnExit(error);
            return;
        }

        Node = node;
        datacenter.Router.ForeignNodes[Name] = new(node, host.Servers);
        datacenter.Observe();
    }

    private void OnExit(Exception error)
    {
        datacenter.OnNodeExited(this, error);
        Kill();
    }

    private void Kill()
    {
        _joiner?.Crash();
        _joiner = null;
        _restartAt = datacenter.Now + s_restartDelay;
        if (Node is not { } node) return;
        datacenter.Observe();
        Directory.Cluster?.KeysOfStoppedMembers.UnionWith(node.Content.Keys);
        Directory.IsCopy = node.HasCopiedFiles;
        Node = null;
        datacenter.Host.Crash(node, CrashMode.ProcessOnly);
        datacenter.Observe();
    }

    /// <summary>Restarts a node with an empty directory, because its leader knows a newer one. A real node does this by itself.</summary>
    private void Repair(SimulatedNode node)
    {
        if (Node != node) return;
        datacenter.Log($"  {Name} discards its outdated directory");
        Kill();
        using (var store = OfflineNodeStore.Open(Directory.Disk, Directory.Options)) store.Repair(node.Machine.NewIncarnation);
        Directory = new(Directory.Disk, Directory.Options);
        Start(Directory.Options);
    }
}
