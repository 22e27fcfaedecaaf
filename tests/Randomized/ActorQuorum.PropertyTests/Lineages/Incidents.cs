using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>
/// Faults, and commands that an operator runs outside any procedure, on any machine and in any state. They need not end in service, but
/// must not let a second cluster take writes or tokens fall.
/// </summary>
internal sealed class Incidents(Datacenter datacenter, OperatorConsole console, Procedures procedures, Applications applications)
{
    private readonly Random _random = datacenter.Random;
    private readonly Machine[] _machines = datacenter.Machines;

    public void Partition() => datacenter.Partition(PickSome());

    public void Heal() => datacenter.Partition([]);

    public void TurnMachinesOff()
    {
        foreach (var machine in PickSome()) machine.TurnOff();
    }

    /// <summary>Lost machines boot with the directories that they had, perhaps while the others are still out of their reach.</summary>
    public void ReturnMachines()
    {
        if (_random.OneIn(2)) Heal();
        foreach (var machine in _machines) machine.TurnOn();
    }

    public void RestartNodes()
    {
        var machines = Array.FindAll(PickSome(), machine => machine.IsOn);
        foreach (var machine in machines) machine.TurnOff();
        Pause();
        foreach (var machine in machines) machine.TurnOn();
    }

    public void RestartApplication() => applications.Restart(_random.Pick(Enum.GetValues<Site>()));

    /// <summary>Lets the time pass in which a running client must notice a replacement, if there is anything to notice.</summary>
    public void WaitForClients()
    {
        if (_machines.Any(old => old.IsLeader && _machines.Any(other => other.Cluster?.Replaces(old.Cluster!) == true)))
            datacenter.Host.RunFor(SplitBrainOracle.ClientGracePeriod + TimeSpan.FromSeconds(3));
    }

    /// <summary>The supervisors start the nodes on empty disks, where they join, wait, or bootstrap a second cluster.</summary>
    public void LoseDisks()
    {
        var machines = _random.OneIn(2) ? [_random.Pick(_machines)] : PickSome();
        foreach (var machine in machines) machine.Wipe();
        foreach (var machine in machines) machine.TurnOn();
    }

    /// <summary>A machine loses its configuration too, and its node starts as an empty single-member cluster.</summary>
    public void ReinstallMachine()
    {
        var machine = _random.Pick(_machines);
        machine.Wipe(Datacenter.Alone(machine.Options));
        machine.JoinAddresses = [];
        machine.TurnOn();
    }

    /// <summary>The directories of replaced clusters, which a restore had moved aside, are put back.</summary>
    public void ReturnOldDirectories()
    {
        foreach (var machine in PickSome())
        {
            if (machine.MovedAside is not { Cluster: not null } old || !datacenter.IsReplaced(old.Cluster)) continue;
            machine.MovedAside = null;
            machine.Mount(old);
            machine.TurnOn();
        }
    }

    public void BackUpFiles()
    {
        if (procedures.IsAtFullStrength) console.BackUpFiles();
    }

    public void RestoreSomeFiles() => console.RestoreFiles(PickSome());

    public void SaveBackup()
    {
        if (PickLeader() is { } leader) console.SaveBackup(leader);
    }

    public void Solo() => MakeSolo(Purpose.Fork);

    public void SoloInPartition()
    {
        if (PickMember() is not { } machine) return;
        datacenter.Partition([machine]);
        Pause();
        console.MakeSolo(machine, Purpose.Fork);
    }

    public void RecoverAnywhere() => MakeSolo(_random.Pick(Purpose.Recover, Purpose.Recover, Purpose.Replace));

    public void RestoreAnywhere() => console.Restore(
        [_random.Pick(_machines)], _random.Pick([.. console.Backups]), _random.Pick(Purpose.Recover, Purpose.Recover, Purpose.Replace));

    public void DrillAtListedAddress()
    {
        var machine = _random.Pick(_machines);
        var renamed = Datacenter.Alone(machine.Options) with { ClusterName = Datacenter.DrillClusterName };
        console.Restore([machine], _random.Pick([.. console.Backups]), Purpose.Fork, _random.OneIn(2) ? renamed : null);
    }

    /// <summary>Any cluster with a leader, even a fork or a replaced one, takes over another machine.</summary>
    public void AddMemberAnywhere()
    {
        if (PickLeader() is not { } leader || leader.Directory.Options != leader.Options) return;
        var machine = _random.Pick(_machines);
        if (machine.Directory.Cluster == leader.Cluster) return;
        console.Clear(machine);
        console.TryAddMembers(leader, [machine]);
        machine.JoinAddresses = [leader];
        machine.TurnOn();
    }

    private void MakeSolo(Purpose purpose)
    {
        if (PickMember() is { } machine) console.MakeSolo(machine, purpose);
    }

    private Machine? PickMember() => PickOne(machine =>
        machine.Directory is { CanVote: true, Cluster.IsAccident: false } && machine.Directory.Options == machine.Options);

    private Machine? PickLeader() =>
        PickOne(machine => machine.IsLeader && !machine.Cluster!.IsAccident && machine.Directory.Options == machine.Options);

    private Machine? PickOne(Predicate<Machine> isSuitable) =>
        Array.FindAll(_machines, isSuitable) is { Length: > 0 } suitable ? _random.Pick(suitable) : null;

    private Machine[] PickSome()
    {
        Machine[] shuffled = [.. _machines];
        _random.Shuffle(shuffled);
        var picked = shuffled[.._random.Next(1, shuffled.Length + 1)];
        datacenter.Log($"  on {string.Join(' ', picked)}");
        return picked;
    }

    private void Pause() => datacenter.Host.RunFor(TimeSpan.FromSeconds(2 * _random.NextDouble()));
}
