using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.EndToEnd.Tests.Problems.Fixtures;

namespace ActorQuorum.EndToEnd.Tests.Problems.Scenarios;

/// <summary>Data directories that are lost, copied or turned into a second cluster.</summary>
internal static class Directories
{
    public static async Task LoseWhileVoterIsDownAsync(Trial trial)
    {
        await trial.StartAsync(3);
        await trial.N2.StopAsync();
        await trial.N3.StopAsync();
        Directory.Delete(trial.N3.Member.DataDirectory, recursive: true);
        await trial.N3.StartAsync();
        await trial.SeeAsync(trial.N3);
        await trial.N2.StartAsync();
    }

    /// <summary>n1 runs as a process, because a node looks for a copy only on the system's own file system.</summary>
    public static async Task CopyWhileVoterIsDownAsync(Trial trial)
    {
        await trial.StartAsync(3);
        await trial.StopAsync();
        await trial.N1.StartProcessAsync();
        await trial.N1.StopAsync();
        Replace(trial.N1, Copy(trial.N1));
        await trial.N2.StartAsync();
        await trial.N1.StartProcessAsync();
        await trial.SeeAsync(trial.N1);
        await trial.N3.StartAsync();
    }

    public static async Task RollBackAsync(Trial trial)
    {
        await trial.StartAsync(3);
        await trial.N3.StopAsync();
        var older = Copy(trial.N3);
        await trial.N3.StartAsync();
        await trial.WaitUntilHealthyAsync(trial.N3);
        await trial.PutOnAllAsync("key");
        await trial.N3.StopAsync();
        Replace(trial.N3, older);

        // Without this file, the member cannot tell that its directory is a copy, as after a rollback of its whole disk.
        File.Delete(Path.Combine(trial.N3.Member.DataDirectory, "origin"));
        await trial.N3.StartAsync();

        // While the others have a majority, the problem ends after four election timeouts.
        await trial.WaitForProblemAsync(trial.N3);
        await trial.N2.StopAsync();
        await trial.SeeAsync(trial.N3);
        await trial.N2.StartAsync();
    }

    public static async Task SplitOffAsync(Trial trial)
    {
        await trial.StartAsync(3);
        await trial.N3.Node.SoloAsync();
        await trial.SeeAsync(trial.N3);
        await MemberChange.RunAsync(() => trial.N1.Aq("member", "remove", "n3"));
    }

    private static string Copy(Machine machine)
    {
        var original = machine.Member.DataDirectory;
        var copy = $"{original}-copy";
        foreach (var file in Directory.GetFiles(original, "*", SearchOption.AllDirectories))
        {
            var target = Path.Combine(copy, Path.GetRelativePath(original, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }

        return copy;
    }

    private static void Replace(Machine machine, string copy)
    {
        Directory.Delete(machine.Member.DataDirectory, recursive: true);
        Directory.Move(copy, machine.Member.DataDirectory);
    }
}
