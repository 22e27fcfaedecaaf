using System.Security.Cryptography;

namespace ActorQuorum.Chaos.Platforms;

/// <summary>One cluster whose disks all lose power at once, again and again.</summary>
internal sealed class PowerRun : IDisposable
{
    private const int CutsPerCommands = 10;

    private static readonly TimeSpan s_maxWait = TimeSpan.FromSeconds(3);

    /// <summary>The files whose creation triggers a cut: a snapshot or a segment, an index file, a segment and a value file.</summary>
    private static readonly string[] s_triggers = [".tmp", ".idx", ".wal", ".val"];

    private readonly List<LoopDisk> _disks = [];
    private readonly Random _random;
    private readonly SmallCluster _cluster;

    public PowerRun(Launcher launcher, string fileSystem, int members, int basePort, int seed)
    {
        _random = new(seed);
        for (var member = 1; member <= members; member++) _disks.Add(new(Path.Combine(launcher.Directory, $"n{member}"), fileSystem));
        _cluster = new([.. Enumerable.Repeat(launcher, members)], basePort, electionTimeoutMs: 500);
        Load = new(_cluster, seed);
    }

    public CheckedLoad Load { get; }

    /// <summary>The moment of each cut so far.</summary>
    public List<string> Cuts { get; } = [];

    public int MergedFiles { get; private set; }

    /// <exception cref="BrokenPromiseException">Something was lost, or a node does not start by itself.</exception>
    public async Task RunAsync(int cuts)
    {
        await Load.VerifyAsync(_cluster.Members);
        for (var round = 1; Cuts.Count < cuts; round++)
        {
            var moment = "";
            await Load.RunAsync(async () => moment = await WaitForMomentAsync(), () => Cut(moment));
            RestorePower();
            if (_random.Next(5) == 0) await CutDuringStartAsync();

            // Any two of three must have everything, without the help of the third.
            var late = _cluster.Members.Length > 1 ? _random.Next(1, 4) : 0;
            if (late > 0) await Load.VerifyAsync([.. _cluster.Members.Where(member => member != late)]);
            await Load.VerifyAsync(late > 0 ? [late] : _cluster.Members);
            MergedFiles = _cluster.CountReplaced(".idx", member: 1);
            if (late == 0 && round % CutsPerCommands == 0) await CutAroundCommandsAsync();
        }
    }

    public void Dispose()
    {
        _cluster.Dispose();
        foreach (var disk in _disks) disk.Dispose();
    }

    private async Task<string> WaitForMomentAsync()
    {
        await Task.Delay(_random.Next(100, 700));
        var trigger = s_triggers.ElementAtOrDefault(_random.Next(s_triggers.Length + 1));
        var isHit = trigger is not null && await _cluster.WaitForNewFileAsync(trigger, s_maxWait, _cluster.Members);
        await Task.Delay(_random.Next(15));
        return isHit ? $"at a new {trigger} file" : "at a random moment";
    }

    private async Task CutDuringStartAsync()
    {
        _cluster.Start(_cluster.Members);
        await Task.Delay(_random.Next(400));
        Cut("during a start");
        RestorePower();
    }

    /// <summary>The files that a command has reported must be there, and an interrupted restore must work the second time.</summary>
    private async Task CutAroundCommandsAsync()
    {
        var (aq, endpoint) = (_cluster.GetLauncher(1), _cluster.GetAddress(1));
        var folder = Directory.CreateDirectory(Path.Combine(_cluster.Root, "n1", $"out-{Cuts.Count}"));
        var backup = Path.Combine(folder.FullName, "backup.snap");
        string[] restore = ["snapshot", "restore", backup, "-c", SmallCluster.Settings, "-n", "n1"];
        string[][] commands =
        [
            ["snapshot", "save", backup, "--endpoints", endpoint],
            ["snapshot", "export", backup, Path.Combine(folder.FullName, "etcd.db")],
            ["journal", "export", Path.Combine(folder.FullName, "events.jsonl"), "--endpoints", endpoint],
            ["certs", "-c", SmallCluster.Settings, "--dir", Path.Combine(folder.FullName, "tls", "certs")],
        ];
        foreach (var command in commands)
        {
            await aq.RunAsync(command);
            var written = Describe(folder);
            Cut("after a command");
            RestorePower();
            if (Describe(folder) != written) throw new BrokenPromiseException($"the files of `aq {command[0]} {command[1]}` have changed");
            await Load.VerifyAsync(1);
        }

        _cluster.Kill(1);
        Directory.Delete(_cluster.GetDataDirectory(1), recursive: true);
        using (var first = aq.Start(restore, _ => { }))
        {
            await _cluster.WaitForNewFileAsync(s_triggers[_random.Next(s_triggers.Length)], s_maxWait, 1);
            Cut("during a restore");
            await first.WaitForExitAsync();
        }

        RestorePower();
        if (!File.Exists(Path.Combine(_cluster.GetDataDirectory(1), "identity"))) await aq.RunAsync(restore);
        await Load.VerifyAsync(1);
        folder.Delete(recursive: true);
    }

    private static string Describe(DirectoryInfo folder) => !Directory.Exists(folder.FullName) ? "" : string.Join(
        '\n',
        folder.EnumerateFiles("*", SearchOption.AllDirectories).Select(file => file.FullName)
            .Where(path => !path.Contains(".part", StringComparison.Ordinal)).Order(StringComparer.Ordinal)
            .Select(path => $"{path} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)))}"));

    private void Cut(string moment)
    {
        foreach (var disk in _disks) disk.CutPower();
        _cluster.Kill(_cluster.Members);
        Cuts.Add(moment);
    }

    private void RestorePower()
    {
        foreach (var disk in _disks) disk.RestorePower();
    }
}
