using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>
/// The procedures of docs/operate, followed to the letter from whatever state the earlier steps have left. Each one must end in service. A
/// method does nothing if the manual's preconditions do not hold.
/// </summary>
internal sealed class Procedures(Datacenter datacenter, OperatorConsole console, ServiceOracle service)
{
    private readonly Random _random = datacenter.Random;
    private readonly Machine[] _machines = datacenter.Machines;

    /// <summary>Whether every machine is a voter of the production cluster, and reaches its leader.</summary>
    public bool IsAtFullStrength => datacenter.FindLeader(datacenter.Production) is { } leader && IsSettled(leader, _machines)
        && _machines.All(machine => leader.Reaches(machine) && !machine.Node!.HasCopiedFiles);

    /// <summary>recovery.md, after a disaster that turns off, wipes or cuts off a majority. A fork's data needs <c>--replace</c>.</summary>
    public void Recover()
    {
        var candidates = Array.FindAll(_machines, machine =>
            machine.Directory is { CanVote: true, Cluster.IsAccident: false } && machine.Directory.Options == machine.Options);
        if (candidates.Length == 0) return;
        var survivor = _random.Pick(candidates);
        LoseMajority(survivor);
        StopReachableMembers(survivor);
        var purpose = survivor.Directory.Cluster!.IsFork ? Purpose.Replace : Purpose.Recover;
        Finish(console.MakeSolo(survivor, purpose), survivor);
    }

    /// <summary>restore.md, on one member.</summary>
    public void Restore()
    {
        var machine = _random.Pick(_machines);
        var backup = _random.Pick([.. console.Backups]);
        if (_random.OneIn(2)) LoseMajority(machine);
        StopReachableMembers(machine);
        Finish(console.Restore([machine], backup, backup.Cluster.IsFork ? Purpose.Replace : Purpose.Recover), machine);
    }

    /// <summary>restore.md, "Restore all members at once".</summary>
    public void RestoreAllMembers()
    {
        var backup = _random.Pick([.. console.Backups]);
        datacenter.Partition([]);
        StopReachableMembers(_machines[0]);
        RequireAccepted(console.Restore(_machines, backup, backup.Cluster.IsFork ? Purpose.Replace : Purpose.Recover));
        service.RequireService(_machines[0]);
        service.Require(() => IsAtFullStrength, "all members vote");
    }

    /// <summary>restore.md, "Add the other members", for the machines that the leader reaches.</summary>
    public void AddOtherMembers()
    {
        var production = datacenter.Production;
        if (FindSteadyLeader() is not { } leader) return;
        var reachable = Array.FindAll(_machines, leader.Reaches);
        var others = Array.FindAll(reachable, machine => machine.Cluster != production || !IsMember(leader, machine));
        foreach (var machine in others) console.Clear(machine);
        if (!console.TryAddMembers(leader, others)) throw ViolationException.NoService("aq member add has failed");
        foreach (var machine in others) Join(machine);
        service.Require(
            () => datacenter.FindLeader(production) is { } current && IsSettled(current, reachable), "the reachable machines vote");
        service.RequireService(leader);
    }

    /// <summary>restore.md, "Test a backup".</summary>
    public void Drill()
    {
        var spare = datacenter.Spare;
        var wasServing = IsAtFullStrength;
        var configuration = _random.OneIn(2) ? spare.Options : spare.Options with { ClusterName = Datacenter.DrillClusterName };
        var drill = RequireAccepted(console.Restore([spare], _random.Pick([.. console.Backups]), Purpose.Fork, configuration));
        service.RequireDirectService(spare, drill);
        if (wasServing) service.RequireService(_machines[0]);
        spare.TurnOff();
    }

    /// <summary><c>aq solo</c> and <c>aq member remove</c>, after which both clusters serve their own clients.</summary>
    public void SplitOff()
    {
        if (!IsAtFullStrength) return;
        var machine = _random.Pick(_machines);
        var fork = RequireAccepted(console.MakeSolo(machine, Purpose.Fork));
        service.Require(() => FindSteadyLeader() is not null, "the other members have a leader");
        if (!console.TryRemoveMember(datacenter.FindLeader(datacenter.Production)!, machine))
            throw ViolationException.NoService("aq member remove has failed");
        service.RequireDirectService(machine, fork);
        service.RequireService(machine);
    }

    /// <summary>replace-member.md, at the same address.</summary>
    public void ReplaceMember()
    {
        if (!IsAtFullStrength) return;
        var machine = _random.Pick(_machines);
        datacenter.Log($"  {machine} gets an empty disk");
        machine.Wipe();
        Join(machine);
        service.Require(() => IsAtFullStrength, "all members vote");
        service.RequireService(machine);
    }

    /// <summary>move-members.md, "Move all members", to machines that take over the addresses.</summary>
    public void MoveAllMembers()
    {
        if (!IsAtFullStrength) return;
        foreach (var machine in _machines) machine.TurnOff();
        foreach (var machine in _machines) machine.Mount(machine.Directory.Copy(datacenter.NextSeed()));
        datacenter.Host.RunFor(OperatorConsole.TypingTime);
        foreach (var machine in _machines) machine.TurnOn();
        service.RequireService(_machines[0]);
    }

    /// <summary>docs/reference/recovery.md, "Rollbacks": a backup tool restores the files of all members.</summary>
    public void RestoreAllFiles()
    {
        if (console.FileBackups[_machines[0]].Cluster != datacenter.Production) return;
        datacenter.Partition([]);
        console.RestoreFiles(_machines);
        service.RequireService(_machines[0]);
    }

    /// <summary>
    /// recovery.md, "members are down, but can return with their disks". Every machine starts, whichever cluster its directory belongs to.
    /// </summary>
    public void StartAllMachines()
    {
        var production = datacenter.Production;
        datacenter.Partition([]);
        foreach (var machine in _machines) machine.TurnOff();
        foreach (var machine in _machines) machine.TurnOn();
        datacenter.Host.RunFor(TimeSpan.FromMilliseconds(100));

        // A new client prefers a fork at most addresses, and a cluster that is at more addresses than production.
        var members = Array.FindAll(_machines, machine => machine.Directory.Cluster == production);
        var hasRival = _machines.CountBy(machine => machine.Directory.Cluster ?? production).Any(count =>
            (count.Key.IsFork && 2 * count.Value > _machines.Length) || (count.Key.IsAccident && count.Value >= members.Length));
        var mayBootstrap = _machines.Any(machine => machine.Directory.Cluster is null && machine.Directory.Options != machine.Options);
        if (members.Length > 0 && !hasRival && !mayBootstrap && !production.WasRolledBack && members.All(HasQuorumOfDirectories))
            service.RequireService(members[0]);

        bool HasQuorumOfDirectories(Machine member) => member.Node is not { } node || node.Core.Membership.IsQuorum(id =>
            members.Any(other => other.Directory is { CanVote: true, IsCopy: false } && (other.Node is null
                || (other.Node.Id == id && other.Node.Incarnation == node.Core.Membership.GetIncarnation(id)))));
    }

    private static IntendedCluster RequireAccepted(IntendedCluster? created) =>
        created ?? throw ViolationException.NoService("the command was rejected");

    private static bool IsMember(Machine leader, Machine machine) => leader.View!.Members.Any(member => member.Name == machine.Name);

    /// <summary>Whether the leader's committed configuration has each machine's current directory as a voter.</summary>
    private static bool IsSettled(Machine leader, Machine[] machines)
    {
        var core = leader.Node!.Core;
        return core.MembershipIndex <= core.CommitIndex && !core.Membership.IsJoint && Array.TrueForAll(machines, machine =>
            machine.Cluster == leader.Cluster && machine.IsVoting && core.Membership.Find(machine.Node!.Id) is { IsVoter: true }
            && core.Membership.GetIncarnation(machine.Node.Id) == machine.Node.Incarnation);
    }

    /// <summary>
    /// Returns the leader of production if its log is committed, and a quorum of its voters runs within its reach. Copies that have not
    /// caught up do not count, because a majority that has lost entries needs a recovery.
    /// </summary>
    private Machine? FindSteadyLeader() => datacenter.FindLeader(datacenter.Production) is { Node.Core: var core } leader
        && IsSettled(leader, [leader]) && core.CommitIndex == core.Log.LastIndex
        && core.Membership.IsQuorum(id => _machines.Any(other =>
            other.Node is { HasCopiedFiles: false } node && node.Id == id && leader.Reaches(other) && IsSettled(leader, [other])))
            ? leader
            : null;

    private void LoseMajority(Machine survivor)
    {
        var others = _machines.Where(machine => machine != survivor).ToArray();
        _random.Shuffle(others);
        var lost = others[.._random.Next((_machines.Length / 2) + 1, _machines.Length)];
        var disaster = _random.Pick("are cut off", "are cut off and off", "lose their disks");
        datacenter.Log($"  {string.Join(' ', lost)} {disaster}");
        datacenter.Partition(disaster == "lose their disks" ? [] : lost);
        foreach (var machine in lost)
        {
            if (disaster == "lose their disks") machine.Wipe();
            else if (disaster == "are cut off and off") machine.TurnOff();
        }

        datacenter.Host.RunFor(TimeSpan.FromSeconds(_random.NextDouble()));
    }

    private void StopReachableMembers(Machine workplace)
    {
        foreach (var machine in _machines.Where(workplace.Reaches))
        {
            machine.TurnOff();
            machine.JoinAddresses = _machines;
        }
    }

    /// <summary>Requires service from the first member, and sometimes leaves the other members to a later step.</summary>
    private void Finish(IntendedCluster? created, Machine first)
    {
        RequireAccepted(created);
        service.RequireService(first);
        if (_random.OneIn(2)) AddOtherMembers();
    }

    private void Join(Machine machine)
    {
        machine.JoinAddresses = _machines;
        machine.TurnOn();
    }
}
