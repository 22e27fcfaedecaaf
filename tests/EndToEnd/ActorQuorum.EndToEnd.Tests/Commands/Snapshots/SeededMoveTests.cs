using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

/// <summary>Each tool moves a store of any shape unchanged, although it is killed at random, and run again after its end.</summary>
public sealed class SeededMoveTests
{
    private const long HeapBytes = 256 << 20;
    private const int MaxMillisecondsBeforeKill = 1200;

    public static TheoryData<int> Seeds => MoveSeeds.All;

    [SkippableTheory]
    [Trait("Length", "medium")]
    [MemberData(nameof(Seeds))]
    public async Task A_mirror_ends_with_the_keys_and_leases_of_its_source(int seed)
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        var random = new Random(seed);
        await using var etcd = new RealEtcd();
        await using var cluster = new RealCluster(1);
        await Task.WhenAll(etcd.StartAsync(), cluster.StartAsync());
        var (from, to) = seed % 2 == 0 ? (etcd.ClientAddress, cluster.Endpoints) : (cluster.Endpoints, etcd.ClientAddress);
        string[] mirror = ["mirror", "--from", from, "--to", to, "--state", Path.Combine(cluster.Folder, "state")];
        using var source = new SeededStore(from, seed);

        await source.LoadAsync();
        await Task.WhenAll(KillSoonAsync(mirror, random), source.LoadAsync());
        string[] confirmation = [];
        if (random.Next(2) == 0)
        {
            // The compaction can remove the proof that the source was not restored. The fourth word of the state is the copied revision.
            await source.CompactAsync();
            if (File.Exists(mirror[^1]) && File.ReadAllText(mirror[^1]).Split(' ') is [_, _, _, var revision, ..])
                confirmation = ["--continue-from", revision[1..]];
        }

        await using (var following = CliProcess.Start(HeapBytes, [.. mirror, .. confirmation]))
        {
            await following.WaitForOutputAsync(", 0 behind");
            await source.LoadAsync();
            await following.WaitForOutputAsync($"At revision {await source.ReadRevisionAsync()} of the source, 0 behind");
        }

        await KillSoonAsync([.. mirror, "--finish"], random);
        await KillSoonAsync(mirror, random);
        await CliProcess.Start(HeapBytes, [.. mirror, "--finish"]).ShouldSucceedAsync();
        var expected = await SeededStore.ReadAsync(from, hasRevisions: false);
        await source.LoadAsync();
        (await CliProcess.RunAsync(mirror)).Errors.ShouldContain("has finished");

        (await SeededStore.ReadAsync(to, hasRevisions: false)).ShouldBe(expected);
    }

    [SkippableTheory]
    [Trait("Length", "medium")]
    [MemberData(nameof(Seeds))]
    public async Task A_backup_an_export_and_an_import_of_that_have_the_store_of_the_original(int seed)
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        var random = new Random(seed);
        await using var original = new RealCluster(1);
        await using var etcd = new RealEtcd();
        var (backup, export, saved) = (GetPath("backup.snap"), GetPath("export.db"), GetPath("etcd.db"));
        await original.StartAsync();
        using var source = new SeededStore(original.Endpoints, seed);
        await source.LoadAsync();
        if (random.Next(2) == 0) await source.CompactAsync();
        await source.LoadAsync();
        var expected = await SeededStore.ReadAsync(original.Endpoints, hasRevisions: true);

        await RunAgainAsync(["snapshot", "save", backup, "--endpoints", original.Endpoints], random);
        (await RestoreAsync(backup, random)).ShouldBe(expected);

        await RunAgainAsync(["snapshot", "export", "--etcd", backup, export], random);
        await etcd.RestoreAsync(export);
        await etcd.StartAsync();
        (await SeededStore.ReadAsync(etcd.ClientAddress, hasRevisions: true)).ShouldBe(expected);

        await CliProcess.StartProgram("etcdctl", $"--endpoints={etcd.ClientAddress}", "--dial-timeout=60s", "snapshot", "save", saved)
            .ShouldSucceedAsync();
        (await RestoreAsync(saved, random)).ShouldBe(expected);

        string GetPath(string name) => Path.Combine(original.Folder, name);
    }

    private static async Task<List<string>> RestoreAsync(string file, Random random)
    {
        await using var restored = new RealCluster(1);
        await RunAgainAsync(["snapshot", "restore", file, "-c", restored.Nodes[0].ConfigFile, "--drill"], random);
        await restored.StartAsync();
        return await SeededStore.ReadAsync(restored.Endpoints, hasRevisions: true);
    }

    /// <summary>A later run may refuse to replace the result of an earlier one, which must then be complete.</summary>
    private static async Task RunAgainAsync(string[] command, Random random)
    {
        await KillSoonAsync(command, random);
        for (var run = 0; run < 2; run++)
        {
            var again = await CliProcess.RunAsync(CliProcess.Start(HeapBytes, command));
            if (again.ExitCode != 0) again.Errors.ShouldMatch("already");
        }
    }

    private static async Task KillSoonAsync(string[] command, Random random)
    {
        await using var process = CliProcess.Start(HeapBytes, command);
        await Task.Delay(random.Next(MaxMillisecondsBeforeKill));
    }
}
