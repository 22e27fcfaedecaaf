using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>
/// The offline commands of <c>aq</c>, which run the product's code on the disk of a stopped machine. A command returns false if it is
/// rejected. This is the only class of the model that uses the product's lineage.
/// </summary>
internal sealed class OperatorCommands(Datacenter datacenter)
{
    private const string BackupPath = "backups/cluster.snap";

    private static readonly TimeSpan s_probePause = TimeSpan.FromMilliseconds(200);

    private readonly SimulatedMachine _clock = new(datacenter.Host.Simulation);

    /// <summary><c>aq solo</c> or <c>aq recover</c>.</summary>
    public bool TryMakeSolo(Machine machine, Purpose purpose)
    {
        using var store = OfflineNodeStore.Open(machine.Directory.Disk, machine.Directory.Options);
        var state = store.Read();
        var intent = ToIntent(purpose);
        if (state.LastIndex == 0 || IsBlocked(machine, store.GetLineage(state), intent, state.Durable.LatestMembership())) return false;
        store.MakeSolo(state, _clock.NewIncarnation, datacenter.NextSeed, _clock.Clock.GetUtcNow(), intent: intent);
        return true;
    }

    /// <summary><c>aq snapshot restore</c> into an empty directory. Another <c>cluster.id</c> stands in for <c>--drill</c>.</summary>
    public bool TryRestore(Machine machine, byte[] backup, Purpose purpose, bool isAllMembers)
    {
        var options = machine.Directory.Options;
        var needsOption = purpose != Purpose.Recover && options.ClusterName != Datacenter.DrillClusterName;
        var restore = new SnapshotRestore(machine.Directory.Disk, options, _clock.NewIncarnation)
        {
            Intent = needsOption ? ToIntent(purpose) : null,
        };
        using var file = SimulatedDisk.Restore(0, new Dictionary<string, byte[]> { [BackupPath] = backup }).OpenRead(BackupPath);
        var header = SnapshotHeader.Read(file, BackupPath, out _);
        if (IsBlocked(machine, header.Lineage, restore.GetIntent(header), header.Metadata.Membership)) return false;
        if (isAllMembers) restore.RestoreInitialMember(file, BackupPath, _clock.Clock.GetUtcNow());
        else restore.RestoreAlone(file, BackupPath, datacenter.NextSeed, _clock.Clock.GetUtcNow());
        return true;
    }

    /// <summary><c>aq reset</c>.</summary>
    public void Reset(Machine machine)
    {
        using var store = OfflineNodeStore.Open(machine.Directory.Disk, machine.Directory.Options);
        store.Reset(_clock.NewIncarnation);
    }

    private static ClusterIntent ToIntent(Purpose purpose) => purpose switch
    {
        Purpose.Fork => ClusterIntent.Fork,
        Purpose.Recover => ClusterIntent.Recover,
        _ => ClusterIntent.Replace,
    };

    /// <summary>Does what <c>ReplacementGuard</c> does over sockets, with the announcements of the reachable members.</summary>
    private bool IsBlocked(Machine machine, ClusterLineage source, ClusterIntent intent, Membership stored)
    {
        var options = machine.Directory.Options;
        var names = stored.Members.Select(member => member.Contact.Name).Union(options.Members.Select(member => member.Name)).ToList();
        var deadline = datacenter.Now + PeerProbe.ConnectTimeout + (2 * options.Election.Timeout);
        while (true)
        {
            var rivals = datacenter.Machines.Where(other => names.Contains(other.Name) && machine.Reaches(other))
                .Select(other => other.View?.Announcement)
                .Where(reply => reply is not null && source.IsSuccessorBlockedBy(intent, reply.Lineage)).ToList();
            if (rivals.Exists(rival => rival!.HasLeader)) return true;
            if (rivals.Count == 0 || datacenter.Now > deadline) return false;
            datacenter.Host.RunFor(s_probePause);
        }
    }
}
