using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Requests;

namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>A file from <c>aq snapshot save</c>.</summary>
internal sealed record Backup(byte[] Bytes, IntendedCluster Cluster);

/// <summary>Runs single commands, logs them, and records for the oracle what each one was meant to do.</summary>
internal sealed class OperatorConsole(Datacenter datacenter, SplitBrainOracle oracle)
{
    /// <summary>
    /// The time before each command, and before copies are started. The manual asks for two seconds between two jumps of the revision.
    /// </summary>
    public static readonly TimeSpan TypingTime = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan s_requestTimeout = TimeSpan.FromSeconds(5);

    private readonly OperatorCommands _commands = new(datacenter);

    public List<Backup> Backups { get; } = [];

    /// <summary>The latest file backups of all members, which were taken at the same time.</summary>
    public Dictionary<Machine, NodeDirectory> FileBackups { get; } = [];

    public void SaveBackup(Machine leader)
    {
        var node = leader.Node!;
        var cluster = leader.Cluster!;
        SnapshotExport? export = null;
        node.Actors!.Export(new(opened => export = opened, static (_, _) => { }));
        if (!datacenter.Host.TryRunUntil(() => export is not null, s_requestTimeout) || !node.IsRunning) return;
        using var open = export!;
        var bytes = new byte[open.SizeBytes];
        open.Read(0, bytes);
        Backups.Add(new(bytes, cluster));
        datacenter.Log($"  aq snapshot save: backup {Backups.Count} is of {cluster}");
    }

    public void BackUpFiles()
    {
        foreach (var machine in datacenter.Machines) FileBackups[machine] = machine.Directory.Copy(datacenter.NextSeed());
    }

    /// <summary>Replaces the directories of these machines with their file backups, and starts the nodes.</summary>
    public void RestoreFiles(Machine[] machines)
    {
        datacenter.Host.RunFor(TypingTime);
        foreach (var machine in machines)
        {
            machine.Mount(FileBackups[machine].Copy(datacenter.NextSeed()));
            var cluster = machine.Directory.Cluster!;
            var originals = datacenter.Machines.Count(
                other => other.Directory is { CanVote: true, IsCopy: false } directory && directory.Cluster == cluster);
            cluster.WasRolledBack |= 2 * originals <= datacenter.Machines.Length;
            var areAllRolledBack = FileBackups.All(backup => backup.Value.Cluster != cluster || machines.Contains(backup.Key));
            if (!areAllRolledBack) continue;
            foreach (var successor in datacenter.Clusters.Where(other => other != cluster && other.Continues(cluster)))
                cluster.RolledBackAfter.TryAdd(successor, datacenter.Host.Now);
        }

        foreach (var machine in machines) machine.TurnOn();
    }

    /// <summary>Runs <c>aq solo</c> or <c>aq recover</c>, and starts the node. Returns null if the command is rejected.</summary>
    public IntendedCluster? MakeSolo(Machine machine, Purpose purpose)
    {
        machine.TurnOff();
        datacenter.Host.RunFor(TypingTime);
        var source = machine.Directory.Cluster!;
        var command = purpose == Purpose.Fork ? "solo" : $"recover{GetOption(purpose)}";
        var created = Record($"{command} on {machine} of {source}", _commands.TryMakeSolo(machine, purpose), machine, source, purpose);
        if (created is not null) machine.Mount(new(machine.Directory.Disk, machine.Directory.Options) { Cluster = created });
        machine.TurnOn();
        return created;
    }

    /// <summary>
    /// Restores a backup and starts the nodes. Several machines mean <c>--all-members</c>. Returns null if the command is rejected.
    /// </summary>
    public IntendedCluster? Restore(Machine[] machines, Backup backup, Purpose purpose, NodeOptions? configuration = null)
    {
        var before = machines.ToDictionary(machine => machine, machine => machine.Directory);
        foreach (var machine in machines) machine.Wipe(configuration);
        var isAccepted = Array.TrueForAll(machines, machine =>
        {
            datacenter.Host.RunFor(TypingTime);
            return _commands.TryRestore(machine, backup.Bytes, purpose, isAllMembers: machines.Length > 1);
        });
        var option = configuration?.ClusterName == Datacenter.DrillClusterName ? " under another cluster.id" : GetOption(purpose);
        var command = $"snapshot restore{option} on {string.Join(' ', machines)}, backup {Backups.IndexOf(backup) + 1} of {backup.Cluster}";
        var created = Record(command, isAccepted, machines[0], backup.Cluster, purpose);
        foreach (var machine in machines)
        {
            machine.Directory.Cluster = created;
            if (created is null) machine.Mount(before[machine]);
            else machine.MovedAside = before[machine];
            machine.TurnOn();
        }

        return created;
    }

    /// <summary>Stops a node, and deletes its data with <c>aq reset</c> if that keeps the machine's usual configuration.</summary>
    public void Clear(Machine machine)
    {
        machine.TurnOff();
        var directory = machine.Directory;
        if (!directory.CanVote || directory.Options != machine.Options)
        {
            machine.Wipe();
            return;
        }

        _commands.Reset(machine);
        machine.Mount(new(directory.Disk, directory.Options));
    }

    /// <summary>Runs <c>aq member add</c> for those of the machines that are no members yet.</summary>
    public bool TryAddMembers(Machine leader, Machine[] machines)
    {
        if (leader.View is not { } view) return false;
        Newcomer[] newcomers =
        [
            .. machines.Select(machine => ClusterIdentity.Create(machine.Options).Self)
                .ExceptBy(view.Members.Select(member => member.Id), self => self.Id)
                .Select(self => new Newcomer(self.Id, new(self.Name, self.PeerAddress, self.ClientAddress))),
        ];
        return newcomers.Length == 0
            || TryChange(leader, new AttachMembers([.. newcomers], AttachMembers.Forever), $"add {string.Join(' ', machines)}");
    }

    public bool TryRemoveMember(Machine leader, Machine machine) =>
        TryChange(leader, new DetachMembers([ClusterIdentity.Create(machine.Options).Self.Id]), $"remove {machine}");

    private static string GetOption(Purpose purpose) =>
        purpose switch { Purpose.Fork => " --drill", Purpose.Replace => " --replace", _ => "" };

    private bool TryChange(Machine leader, MembershipChange change, string command)
    {
        var request = datacenter.Host.RequestMembershipChange(leader.Node!, change, s_requestTimeout.TotalSeconds);
        datacenter.Host.TryRunUntil(() => request.IsEnded, s_requestTimeout);
        var isDone = request.Result is { IsSuccess: true };
        datacenter.Log($"  aq member {command} in {leader.Directory.Cluster}{(isDone ? "" : $" fails: {request.Message}")}");
        return isDone;
    }

    private IntendedCluster? Record(string command, bool isAccepted, Machine machine, IntendedCluster source, Purpose purpose)
    {
        var created = isAccepted ? new IntendedCluster(source, purpose, datacenter.Clusters) : null;
        datacenter.Log($"  aq {command}: {created?.ToString() ?? "rejected"}");
        if (created is null) return null;
        datacenter.Clusters.Add(created);
        oracle.OnCreated(created, machine);
        return created;
    }
}
