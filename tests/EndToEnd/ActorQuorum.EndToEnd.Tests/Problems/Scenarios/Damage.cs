using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.EndToEnd.Tests.Problems.Fixtures;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.EndToEnd.Tests.Problems.Scenarios;

/// <summary>Data that changes on a disk, or in the memory of an idle node.</summary>
internal static class Damage
{
    public static async Task FlipBitInValueFileAsync(Trial trial)
    {
        await trial.StartAsync(1, "storage.cache-size = 0");
        await trial.N1.Store.PutAsync("key", "the victim".PadRight(500));
        await FlipBitAsync(trial, "*.val", "key");
        await trial.SeeAsync(trial.N1);

        var list = await CliProcess.RunAsync(trial.N1.Aq("give-up"));
        list.Output.ShouldContain("lost key");
        await trial.N1.Aq("give-up", "--all").ShouldSucceedAsync();
    }

    public static async Task FlipBitInIndexFileAsync(Trial trial)
    {
        await trial.StartAsync(1, "storage.index-memory = 64KiB");
        await trial.N1.Store.PutAsync("key50a", "the victim");
        await trial.N1.PutAsync(keys: 300, valueBytes: 30);
        await FlipBitAsync(trial, "*.idx", "key50a");
        await trial.SeeAsync(trial.N1);

        await trial.N1.StopAsync();
        await trial.N1.ChangeDataAsync("recover", "--give-up-all");
        await trial.StartAsync();
        (await trial.N1.Store.GetAsync("key50a")).ShouldBeNull();
        (await trial.N1.Store.GetAsync("key0")).ShouldNotBeNull();
    }

    /// <summary>Without n3, no majority can say which state is right.</summary>
    public static async Task AddKeyInMemoryAsync(Trial trial)
    {
        await trial.StartAsync(3);
        await trial.PutOnAllAsync("before");
        await trial.N3.StopAsync();
        trial.N2.Node.Replica.Store.Apply(0, StringCommands.Put("stray", "value"));
        await trial.N1.Store.PutAsync("after", "value");
        await trial.SeeAsync(trial.N2);

        await trial.N3.StartAsync();
        await trial.WaitUntilHealthyAsync(trial.N2);
        (await trial.N2.Store.GetAsync("stray")).ShouldBeNull();
    }

    public static async Task FlipBitInMemoryAsync(Trial trial)
    {
        await trial.StartAsync(2, "storage.check-interval = 4s");
        await trial.PutOnAllAsync("key");
        MemoryCorruption.FlipBit(trial.N2.Node.Replica.Store, "key");
        await trial.SeeAsync(trial.N1);

        var best = await trial.N1.SaveBackupAsync();
        await trial.N2.SaveBackupAsync();
        await trial.StopAsync();
        foreach (var machine in trial.Machines)
        {
            Directory.Delete(machine.Member.DataDirectory, recursive: true);
            await CliProcess.SucceedAsync("snapshot", "restore", best, "-c", machine.Member.ConfigFile, "--all-members");
        }

        await trial.StartAsync();
        (await trial.N2.Store.GetAsync("key")).ShouldNotBeNull().Value.ToString().ShouldBe("value");
    }

    private static async Task FlipBitAsync(Trial trial, string files, string key)
    {
        // Without a snapshot, the next start would write the files again from the log.
        await trial.N1.SaveBackupAsync();
        await trial.N1.StopAsync();
        foreach (var path in Directory.GetFiles(trial.N1.Member.DataDirectory, files, SearchOption.AllDirectories))
        {
            var bytes = await File.ReadAllBytesAsync(path);
            var offset = bytes.AsSpan().IndexOf("the victim"u8);
            if (offset < 0) continue;
            bytes[offset] ^= 1;
            await File.WriteAllBytesAsync(path, bytes);
        }

        await trial.N1.StartAsync();
        var read = await CliProcess.RunAsync(trial.N1.Aq("get", key));
        read.ExitCode.ShouldNotBe(0, read.ToString());
    }
}
