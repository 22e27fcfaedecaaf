using ActorQuorum.Tests.Models;
using Xunit.Sdk;

namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>
/// A model-based test of which cluster clients and members use after backups, restores, drills, recoveries and <c>aq solo</c>. It runs a
/// random sequence of <see cref="Procedures"/> and <see cref="Incidents"/> on real nodes and clients in virtual time, and
/// <see cref="SplitBrainOracle"/>, <see cref="TokenOracle"/> and <see cref="ServiceOracle"/> each check one property.
/// </summary>
/// <remarks>Each seed leaves out about half of the kinds of step (swarm testing), so that the others meet often.</remarks>
internal static class ClusterLineageProperties
{
    private const int StepsPerSeed = 24;

    [PropertyTest("cluster-lineage", seeds: 24)]
    public static void One_cluster_acknowledges_writes_tokens_never_fall_and_procedures_end_in_service(ulong seed)
    {
        var datacenter = new Datacenter(seed);
        try
        {
            Run(datacenter);
        }
        catch (Exception error)
        {
            datacenter.Log($"failed with {datacenter.Describe()}");
            var message = $"{error.Message}\nThe steps of seed {seed}:\n{datacenter.Steps}";
            throw new XunitException(message, error is ViolationException ? null : error);
        }
    }

    private static void Run(Datacenter datacenter)
    {
        var random = datacenter.Random;
        var splitBrain = new SplitBrainOracle(datacenter);
        var tokens = new TokenOracle();
        var applications = new Applications(datacenter, write =>
        {
            splitBrain.OnAcknowledged(write);
            tokens.OnAcknowledged(write);
        });
        var service = new ServiceOracle(datacenter, applications);
        var console = new OperatorConsole(datacenter, splitBrain);
        var procedures = new Procedures(datacenter, console, service);
        var incidents = new Incidents(datacenter, console, procedures, applications);

        foreach (var machine in datacenter.Machines) machine.TurnOn();
        service.Require(() => datacenter.Clusters.Count > 0 && procedures.IsAtFullStrength, "the first cluster has formed");
        if (random.OneIn(2)) Array.ForEach(datacenter.Machines, machine => machine.JoinAddresses = datacenter.Machines);
        applications.Start();
        service.RequireService(datacenter.Machines[0]);
        Take(incidents.SaveBackup);
        Take(console.BackUpFiles);

        Action[] optional =
        [
            procedures.Recover, procedures.Restore, procedures.RestoreAllMembers, procedures.Drill, procedures.SplitOff,
            procedures.ReplaceMember, procedures.MoveAllMembers, procedures.RestoreAllFiles, procedures.StartAllMachines,
            incidents.Partition, incidents.Heal, incidents.TurnMachinesOff, incidents.RestartNodes, incidents.RestartApplication,
            incidents.WaitForClients, incidents.LoseDisks, incidents.ReinstallMachine, incidents.ReturnOldDirectories,
            incidents.BackUpFiles, incidents.RestoreSomeFiles, incidents.SaveBackup, incidents.Solo, incidents.SoloInPartition,
            incidents.RecoverAnywhere, incidents.RestoreAnywhere, incidents.DrillAtListedAddress, incidents.AddMemberAnywhere,
        ];

        // Without these two, most runs would spend their later steps on machines that are off.
        Action[] steps = [procedures.AddOtherMembers, incidents.ReturnMachines, .. optional.Where(_ => random.OneIn(2))];
        for (var count = 0; count < StepsPerSeed; count++) Take(random.Pick(steps));

        // Whatever has happened, the manual must lead back to a full cluster.
        Take(procedures.StartAllMachines);
        Take(incidents.Heal);
        Take(random.Pick<Action>(procedures.Recover, procedures.Restore, procedures.RestoreAllMembers));
        Take(incidents.Heal);
        Take(procedures.AddOtherMembers);

        void Take(Action step)
        {
            datacenter.Log($"{step.Method.Name} with {datacenter.Describe()}");
            step();
            datacenter.Host.RunFor(TimeSpan.FromSeconds(random.Pick(0.1, 1, 2, 5) * random.NextDouble()));
        }
    }
}
