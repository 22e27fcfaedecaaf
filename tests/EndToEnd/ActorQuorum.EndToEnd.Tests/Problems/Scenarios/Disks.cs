using ActorQuorum.EndToEnd.Tests.Problems.Fixtures;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.EndToEnd.Tests.Problems.Scenarios;

/// <summary>Disks that are full, slow or hung.</summary>
internal static class Disks
{
    public static Func<Trial, Task> FillOnlyMember(int freeMiB) => async trial =>
    {
        trial.Create(1);

        // Only a node with the real descriptors judges the size of its machine.
        trial.N1.Disk.Descriptors = FileDescriptorBudget.Process;
        await trial.StartAsync();
        trial.N1.Disk.Fill(freeMiB << 20);
        await trial.SeeAsync(trial.N1);
        trial.N1.Disk.RemoveOtherFiles();
    };

    public static async Task FillLeaderAsync(Trial trial)
    {
        await trial.StartAsync(3);
        trial.N1.Disk.Fill(freeBytes: 32 << 20);
        await trial.SeeAsync(trial.N1);
        await trial.N2.Aq("put", "key", "value").ShouldSucceedAsync();
        trial.N1.Disk.RemoveOtherFiles();
    }

    public static async Task FillWhileBehindAsync(Trial trial)
    {
        await trial.StartAsync(3);
        await trial.N3.StopAsync();
        await trial.N1.PutAsync(keys: 4, valueBytes: 1 << 20);
        trial.N3.Disk.Fill(freeBytes: 2 << 20);
        await trial.N3.StartAsync();
        await trial.SeeAsync(trial.N3);
        trial.N3.Disk.RemoveOtherFiles();
    }

    /// <summary>Long keys stay in the snapshot, so it needs more disk space than the log's next entries.</summary>
    public static async Task FillBeforeSnapshotAsync(Trial trial)
    {
        await trial.StartAsync(1, "storage.reserve = 64KiB, snapshot.entries = 60");
        await trial.N1.PutAsync(keys: 50, valueBytes: 1, prefix: new('k', 10_000));
        trial.N1.Disk.Fill(freeBytes: 200 << 10);
        await trial.ApproachAsync(trial.N1, () => trial.N1.Store.DeleteAsync("missing"));
        await trial.SeeAsync(trial.N1);
        trial.N1.Disk.RemoveOtherFiles();
    }

    public static Task HangFollowerAsync(Trial trial) => HangFollowerAsync(trial, () => trial.N3);

    public static Task HangFollowerAndAskLeaderAsync(Trial trial) => HangFollowerAsync(trial, () => trial.N1);

    public static async Task SlowDownLeaderAsync(Trial trial)
    {
        await trial.StartAsync(3);
        trial.N1.Disk.SlowDown(TimeSpan.FromSeconds(1));
        await trial.N2.WriteDuringAsync(trial.SeeAsync(trial.N1));
        trial.N1.Disk.Repair();
    }

    public static async Task SlowDownFlushesAsync(Trial trial)
    {
        await trial.StartAsync(1);
        trial.N1.Disk.SlowDown(TimeSpan.FromMilliseconds(70));
        await trial.N1.WriteDuringAsync(trial.SeeAsync(trial.N1));

        // A data directory can move to another disk only while its node is stopped.
        trial.N1.Disk.Repair();
        await trial.N1.RestartAsync();
        await trial.WaitUntilHealthyAsync(trial.N1);
        await trial.N1.PutAsync(keys: 20, valueBytes: 1);
    }

    public static async Task SlowDownIndexFilesAsync(Trial trial)
    {
        await trial.StartAsync(1, "storage.index-memory = 64KiB");
        trial.N1.Disk.SlowDown(TimeSpan.FromMinutes(5), suffix: ".idx");
        await trial.ApproachAsync(trial.N1, () => trial.N1.PutAsync(keys: 3, valueBytes: 50, prefix: $"{Guid.NewGuid()}"));
        await trial.SeeAsync(trial.N1);
        trial.N1.Disk.Repair();
    }

    private static async Task HangFollowerAsync(Trial trial, Func<Machine> reporter)
    {
        await trial.StartAsync(3);
        trial.N3.Disk.Hang();
        await trial.N1.PutAsync(keys: 3, valueBytes: 1);
        await trial.SeeAsync(reporter());
        trial.N3.Disk.Repair();
    }
}
