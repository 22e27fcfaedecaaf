using System.Diagnostics;

namespace ActorQuorum.Chaos.Platforms;

/// <summary>
/// Takes a cluster of three through its life, with n1 and perhaps the others on another platform
/// (docs/internals/soak-tests.md, "Other platforms"). Each step ends with a check of all data.
/// </summary>
internal sealed class EmulatedProof : IDisposable
{
    private const int ReplacedFiles = 3;

    private static readonly TimeSpan s_maxStep = TimeSpan.FromMinutes(5);

    private readonly SmallCluster _cluster;
    private readonly CheckedLoad _load;

    public EmulatedProof(Launcher first, Launcher others)
    {
        _cluster = new([first, others, others], basePort: 32000, electionTimeoutMs: 4000);
        _load = new(_cluster, seed: 1);
    }

    /// <exception cref="BrokenPromiseException">A step fails.</exception>
    public async Task RunAsync()
    {
        await _load.VerifyAsync(_cluster.Members);
        await ReplaceFilesAsync("all three members take snapshots and merge", _cluster.Members, _cluster.Members);

        // Whichever member leads, it is killed in one of these rounds. Its log then falls so far behind that it needs a snapshot.
        foreach (var member in _cluster.Members)
        {
            await _load.RunAsync(() => KillAsync(member));
            int[] others = [.. _cluster.Members.Where(other => other != member)];
            await ReplaceFilesAsync($"n{member} is killed, and catches up", others, _cluster.Members);
        }

        // An emulated aq can need more than its default timeout to compile its first call.
        await _cluster.GetLauncher(1).RunAsync("snapshot", "save", "1.snap", "--endpoints", _cluster.GetAddress(1), "--timeout", "120s");
        _cluster.Kill(_cluster.Members);
        Directory.Delete(_cluster.GetDataDirectory(1), recursive: true);
        await _cluster.GetLauncher(1).RunAsync("snapshot", "restore", "1.snap", "-c", SmallCluster.Settings, "-n", "n1");
        await _load.VerifyAsync(1);
        await ReplaceFilesAsync("a backup is restored", writing: [1], verified: [1]);
        Console.WriteLine($"cluster: lost none of {_load.Writes} writes");
    }

    public void Dispose() => _cluster.Dispose();

    private async Task KillAsync(int member)
    {
        await _cluster.WaitForNewFileAsync(".idx", s_maxStep, member);
        _cluster.Kill(member);
    }

    /// <summary>Writes until the running members have replaced more snapshots and index files, and then checks the data.</summary>
    private async Task ReplaceFilesAsync(string step, int[] writing, int[] verified)
    {
        var goals = writing.SelectMany(member => new[] { (Extension: ".snap", Member: member), (Extension: ".idx", Member: member) })
            .ToDictionary(kind => kind, kind => _cluster.CountReplaced(kind.Extension, kind.Member) + ReplacedFiles);
        await _load.RunAsync(WaitAsync);
        await _load.VerifyAsync(verified);
        Console.WriteLine($"passed: {step}");

        async Task WaitAsync()
        {
            var clock = Stopwatch.StartNew();
            while (true)
            {
                // Every goal is checked each time, because a file only counts as replaced if it was seen before.
                var missed = goals.Where(goal => _cluster.CountReplaced(goal.Key.Extension, goal.Key.Member) < goal.Value).ToList();
                if (missed.Count == 0) return;
                if (clock.Elapsed > s_maxStep) throw new BrokenPromiseException($"too few files were replaced in this step: {step}");
                await Task.Delay(100);
            }
        }
    }
}
