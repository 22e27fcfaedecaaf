namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>Reads the list of processes on Linux.</summary>
internal static class RunningProcesses
{
    /// <summary>Returns the ids of the running processes whose command line contains <paramref name="text"/>.</summary>
    public static int[] FindByCommandLine(string text) =>
        [.. Directory.GetDirectories("/proc").Select(Path.GetFileName).Where(name => int.TryParse(name, out _))
            .Where(name => CommandLine(name!).Contains(text, StringComparison.Ordinal)).Select(int.Parse!)];

    private static string CommandLine(string process)
    {
        try
        {
            return File.ReadAllText($"/proc/{process}/cmdline");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
