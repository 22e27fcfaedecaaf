using ActorQuorum.Chaos.Banking;
using ActorQuorum.Chaos.Checks;
using ActorQuorum.Chaos.Driver;
using ActorQuorum.Chaos.Faults;
using ActorQuorum.Chaos.Histories;
using ActorQuorum.Chaos.Member;
using ActorQuorum.Chaos.Platforms;
using ActorQuorum.Chaos.Pressure;
using ActorQuorum.Chaos.Sql;

namespace ActorQuorum.Chaos;

/// <summary>Partitions, pauses, kills and loads real processes, and checks what they did (docs/internals/soak-tests.md).</summary>
internal static class ChaosProgram
{
    private const string Usage = """
        Usage:
          long DIRECTORY SEED CLUSTERS FAULTS   injects FAULTS random faults into each cluster
          short DIRECTORY SEED                  injects a few faults into one cluster with short timeouts
          report DIRECTORY                      checks the journals of an earlier run again
          bank DIRECTORY SEED FAULTS PROGRAM [AQ]
                                                injects FAULTS faults into samples/Bank, whose Bank.dll is PROGRAM;
                                                with the program AQ, its journal grows to three clusters meanwhile
          sql DIRECTORY SEED MINUTES AQ         kills and pauses three replicas that project into PostgreSQL, and restores their database
          pressure DIRECTORY SEED SEEDS MINUTES PROGRAM
                                                loads three nodes of the aq in PROGRAM, until SEEDS seeds or MINUTES minutes are over
          power DIRECTORY SEED CUTS PROGRAM     cuts the power of disk images under the aq in PROGRAM; needs root
          arm DIRECTORY ARM-PROGRAM PROGRAM     runs an ARM64 member under qemu, among two others
          windows DIRECTORY BUILT CAUSES [TEST-ASSEMBLY...]
                                                runs a cluster and tests under Wine; CAUSES lists Wine's own failures
        A run needs Linux, an empty DIRECTORY, and the programs unshare, nsenter, ip and mount.
        """;

    public static async Task<int> Main(string[] args)
    {
        switch (args)
        {
            case ["member", .. var settings]:
                await MemberProgram.RunAsync(settings);
                return 0;
            case ["fatal-handler", var processor, var configFile, var name]:
                await FatalHandlerProgram.RunAsync(processor, configFile, name);
                return 0;
            case ["long", var directory, var first, var clusters, var length]
                when IsEmpty(directory) && int.TryParse(first, out var seed)
                && int.TryParse(clusters, out var clusterCount) && clusterCount > 0 && int.TryParse(length, out var count) && count > 0:
                return await Sandbox.RunAsync(args, () => RunAsync(
                    directory, Enumerable.Range(seed, clusterCount), plan => plan.CreateLong(count), isFast: false));
            case ["short", var directory, var first] when IsEmpty(directory) && int.TryParse(first, out var seed):
                return await Sandbox.RunAsync(args, () => RunAsync(directory, [seed], plan => plan.CreateShort(), isFast: true));
            case ["bank", var directory, var first, var length, var program, .. { Length: < 2 } more]
                when IsEmpty(directory) && int.TryParse(first, out var seed) && int.TryParse(length, out var count) && File.Exists(program):
                var aq = more.Select(Path.GetFullPath).FirstOrDefault();
                return await Sandbox.RunAsync(
                    args, () => BankRun.RunAsync(Path.GetFullPath(directory), Path.GetFullPath(program), seed, count, aq));
            case ["sql", var directory, var first, var time, var program]
                when IsEmpty(directory) && int.TryParse(first, out _) && int.TryParse(time, out _) && File.Exists(program):
                return await SqlRun.StartAsync(args);
            case ["sql-driver", var directory, var first, var time, var program, var socketFolder, var number]
                when int.TryParse(first, out var seed) && int.TryParse(time, out var minutes) && int.TryParse(number, out var port):
                return await Sandbox.RunAsync(args, () => SqlRun.RunAsync(
                    Path.GetFullPath(directory), seed, TimeSpan.FromMinutes(minutes), Path.GetFullPath(program), socketFolder, port));
            case ["sql-replica", var name, var endpoint, var connectionString]:
                await ReplicaProgram.RunAsync(name, endpoint, connectionString);
                return 0;
            case ["pressure", var directory, var first, var length, var time, var program]
                when IsEmpty(directory) && ulong.TryParse(first, out var seed) && int.TryParse(length, out var count) && count > 0
                && int.TryParse(time, out var minutes) && minutes > 0 && File.Exists(program):
                var proof = new PressureProof(Path.GetFullPath(directory), Path.GetFullPath(program));
                return await Sandbox.RunAsync(args, () => proof.RunAsync(seed, count, TimeSpan.FromMinutes(minutes)), isCrowded: false);
            case ["power", var directory, var first, var length, var program]
                when IsEmpty(directory) && int.TryParse(first, out var seed) && int.TryParse(length, out var cuts) && File.Exists(program):
                return await PlatformProofs.RunPowerAsync(args, Path.GetFullPath(directory), Path.GetFullPath(program), seed, cuts);
            case ["arm", var directory, var armProgram, var program] when IsEmpty(directory):
                return await PlatformProofs.RunArmAsync(
                    args, Path.GetFullPath(directory), Path.GetFullPath(armProgram), Path.GetFullPath(program));
            case ["windows", var directory, var built, var causes, .. var assemblies] when IsEmpty(directory):
                return await PlatformProofs.RunWindowsAsync(args, Path.GetFullPath(directory), Path.GetFullPath(built), causes, assemblies);
            case ["report", var directory] when !IsEmpty(directory):
                return Report(directory);
            default:
                await Console.Error.WriteLineAsync(Usage);
                return 2;
        }
    }

    private static bool IsEmpty(string directory) => !Directory.Exists(directory) || !Directory.EnumerateFileSystemEntries(directory).Any();

    private static async Task<int> RunAsync(string directory, IEnumerable<int> seeds, Func<FaultPlan, Fault[]> createFaults, bool isFast)
    {
        await Task.WhenAll(seeds.Select(seed => Task.Run(async () =>
        {
            using var cluster = await ProcessCluster.CreateAsync(Path.GetFullPath(Path.Combine(directory, $"seed-{seed}")), isFast);
            await new ClusterRun(cluster, $"seed {seed}").RunAsync(createFaults(new(seed)));
        })));
        return Report(directory);
    }

    private static int Report(string directory)
    {
        var report = new RunReport([.. Directory.GetDirectories(directory).Order().Select(cluster => new JournalReader(cluster).Read())]);
        report.Write(Console.Out);
        return report.Violations.Count == 0 ? 0 : 1;
    }
}
