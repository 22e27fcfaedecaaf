namespace ActorQuorum.Formats.Generator.Builds;

/// <summary>The command-line program of some commit.</summary>
internal sealed class Build(string program)
{
    public ChildProcess Start(string directory, IEnumerable<string> arguments) =>
        new([program, .. arguments], new() { Folder = directory });
}

/// <summary>The generator stops as soon as a program fails.</summary>
internal static class ProcessChecks
{
    public static void ThrowIfExited(this ChildProcess process)
    {
        if (process.HasExited) throw new InvalidOperationException($"{process}");
    }

    public static async Task WaitForSuccessAsync(this ChildProcess process)
    {
        if (await process.WaitForExitAsync(Wait.Limit) != 0) throw new InvalidOperationException($"{process}");
    }

    /// <summary>Stops a node cleanly.</summary>
    public static Task QuitAsync(this ChildProcess process)
    {
        process.Type("q");
        return process.WaitForSuccessAsync();
    }
}
