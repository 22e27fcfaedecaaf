using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.EndToEnd.Tests.Problems.Fixtures;

namespace ActorQuorum.EndToEnd.Tests.Problems.Scenarios;

/// <summary>Automatic backups that fail, end, or outlive their cluster.</summary>
internal static class Backups
{
    /// <summary>A file takes the directory's place, because permissions would not stop root.</summary>
    public static async Task BlockDirectoryAsync(Trial trial)
    {
        trial.Create(1, "backup.period = 15s");
        trial.N1.Configure(GetSetting(trial));
        await trial.StartAsync();
        await WaitForBackupAsync(trial);
        Directory.Move(trial.GetPath("backups"), trial.GetPath("moved"));
        await File.WriteAllTextAsync(trial.GetPath("backups"), "");
        await trial.SeeAsync(trial.N1);

        File.Delete(trial.GetPath("backups"));
        await WaitForBackupAsync(trial);
    }

    public static async Task RemoveTheirMemberAsync(Trial trial)
    {
        trial.Create(3);
        trial.N3.Configure(GetSetting(trial));
        await trial.StartAsync();
        await WaitForBackupAsync(trial);
        await MemberChange.RunAsync(() => trial.N1.Aq("member", "remove", "n3"));
        await trial.N3.StopAsync();
        await trial.SeeAsync(trial.N1);

        trial.N2.Configure(GetSetting(trial));
        await trial.N2.RestartAsync();
    }

    public static async Task LoseAllDataAsync(Trial trial)
    {
        await trial.StartAsync(1);
        await trial.PutOnAllAsync("key");
        trial.N1.Configure(GetSetting(trial));
        await trial.N1.RestartAsync();
        var backup = await WaitForBackupAsync(trial);
        await trial.N1.StopAsync();
        Directory.Delete(trial.N1.Member.DataDirectory, recursive: true);
        await trial.N1.StartAsync();
        await trial.SeeAsync(trial.N1);

        await trial.N1.StopAsync();
        Directory.Delete(trial.N1.Member.DataDirectory, recursive: true);
        await CliProcess.SucceedAsync("snapshot", "restore", backup, "-c", trial.N1.Member.ConfigFile);
        await trial.StartAsync();
        await trial.N1.WaitForKeyAsync("key");
    }

    private static string GetSetting(Trial trial) => $"backup.directory = \"{trial.GetPath("backups")}\"";

    private static Task<string> WaitForBackupAsync(Trial trial)
    {
        var folder = trial.GetPath("backups");
        return Poll.GetAsync(
            "a backup exists", () => Task.FromResult(Directory.Exists(folder) ? Directory.GetFiles(folder, "*.snap").Min() : null));
    }
}
