namespace ActorQuorum.Chaos.Platforms;

/// <summary>Cuts the power of one and of three nodes, on ext4 and XFS (docs/internals/soak-tests.md, "Power cuts").</summary>
internal sealed class PowerProof(string directory, string program, int seed)
{
    private const int ControlCuts = 3;

    private static readonly (string FileSystem, int Members)[] s_kinds = [("ext4", 1), ("xfs", 1), ("ext4", 3), ("xfs", 3)];

    /// <summary>Reports success for each flush without making it.</summary>
    private static readonly string[] s_withoutFlushes =
    [
        "strace", "-D", "-f", "-qq", "--seccomp-bpf", "-o", "/dev/null", "-e", "signal=none", "-e", "trace=fsync,fdatasync",
        "-e", "inject=fsync,fdatasync:retval=0",
    ];

    /// <exception cref="BrokenPromiseException">A cut has lost something, or the control has not.</exception>
    public async Task RunAsync(int cuts)
    {
        foreach (var fileSystem in s_kinds.Select(kind => kind.FileSystem).Distinct()) await RunControlAsync(fileSystem);
        var (moments, writes, merged) = (new List<string>(), 0L, 0);
        foreach (var (fileSystem, members) in s_kinds)
        {
            using var run = new PowerRun(CreateLauncher($"{fileSystem}-{members}", program), fileSystem, members, 32000, seed + members);
            try
            {
                await run.RunAsync((cuts + s_kinds.Length - 1) / s_kinds.Length);
            }
            catch (BrokenPromiseException broken)
            {
                throw new BrokenPromiseException(
                    $"{members} nodes on {fileSystem}, after cut {run.Cuts.Count} {run.Cuts.LastOrDefault()}: {broken.Message}");
            }

            moments.AddRange(run.Cuts);
            (writes, merged) = (writes + run.Load.Writes, merged + run.MergedFiles);
        }

        if (merged == 0) throw new BrokenPromiseException("no index file was merged, so the cuts prove too little");
        Console.WriteLine($"cuts: {moments.Count} lost none of {writes} writes; {merged} index files were merged");
        Console.WriteLine($"moments: {string.Join("; ", moments.CountBy(moment => moment).Select(pair => $"{pair.Value} {pair.Key}"))}");
    }

    private async Task RunControlAsync(string fileSystem)
    {
        using var run = new PowerRun(CreateLauncher($"{fileSystem}-control", [.. s_withoutFlushes, program]), fileSystem, 1, 32000, seed);
        try
        {
            await run.RunAsync(ControlCuts);
        }
        catch (BrokenPromiseException loss) when (run is { Cuts.Count: > 0, Load.Writes: > 0 })
        {
            Console.WriteLine($"without flushes, {fileSystem} fails as it must: {loss.Message}");
            return;
        }

        throw new BrokenPromiseException($"without flushes, nothing was lost on {fileSystem}, so the cuts prove nothing");
    }

    private Launcher CreateLauncher(string name, params string[] command) =>
        new(Directory.CreateDirectory(Path.Combine(directory, name)).FullName, command);
}
