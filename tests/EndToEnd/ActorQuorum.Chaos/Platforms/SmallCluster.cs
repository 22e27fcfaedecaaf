using System.Diagnostics;
using ActorQuorum.Client;

namespace ActorQuorum.Chaos.Platforms;

/// <summary>Nodes whose files are so small that segments, snapshots and merges follow each other within a second.</summary>
internal sealed class SmallCluster : IDisposable
{
    public const string Settings = "cluster.conf";

    private static readonly TimeSpan s_startTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(50);

    private readonly Launcher[] _launchers;
    private readonly int _basePort;
    private readonly Dictionary<int, ChildProcess> _running = [];
    private readonly Dictionary<int, string> _lastLines = [];
    private readonly StreamWriter _log;
    private readonly HashSet<string> _seenFiles = [];

    /// <param name="launchers">One for each member. Member 1 has its data in <c>n1/data</c> of their directory.</param>
    /// <param name="basePort">The cluster uses the next twenty ports.</param>
    /// <param name="electionTimeoutMs">Emulated members need a long one.</param>
    public SmallCluster(Launcher[] launchers, int basePort, int electionTimeoutMs)
    {
        (_launchers, _basePort) = (launchers, basePort);
        _log = new(Path.Combine(Root, "nodes.log"), append: true) { AutoFlush = true };
        var members = Members.Select(member => new MemberContact($"n{member}", $"127.0.0.1:{basePort + member}", GetAddress(member)));
        File.WriteAllText(Path.Combine(Root, Settings), ClusterSettings.Format("platforms", members) + $$"""
            actorquorum {
              node.data-dir = ${?actorquorum.node.name}"/data"
              election { heartbeat = 50ms, timeout = {{electionTimeoutMs}}ms }
              compaction.max-revisions = 300
              storage { segment-size = 256KiB, index-memory = 128KiB, cache-size = 256KiB, reserve = 1MiB }
              snapshot { entries = 150, trailing-entries = 20, trailing-size = 64KiB }
            }
            """);
    }

    public string Root => _launchers[0].Directory;

    public int[] Members => [.. Enumerable.Range(1, _launchers.Length)];

    public string[] Endpoints => [.. Members.Select(GetAddress)];

    public string GetAddress(int member) => $"127.0.0.1:{_basePort + 10 + member}";

    public string GetDataDirectory(int member) => Path.Combine(Root, $"n{member}", "data");

    public Launcher GetLauncher(int member) => _launchers[member - 1];

    public void Start(params IEnumerable<int> members)
    {
        foreach (var member in members.Where(member => !_running.ContainsKey(member)))
        {
            _running[member] = GetLauncher(member).Start(["run", "-c", Settings, "-n", $"n{member}"], line =>
            {
                lock (_log) _log.WriteLine(_lastLines[member] = line);
            });
        }
    }

    public void Kill(params IEnumerable<int> members)
    {
        var killed = members.Where(_running.ContainsKey).ToList();
        foreach (var member in killed) _running[member].Kill();
        foreach (var member in killed)
        {
            _running.Remove(member, out var process);
            process!.Dispose();
        }
    }

    /// <summary>Returns a client of one member, once that member answers.</summary>
    /// <exception cref="BrokenPromiseException">It has ended, or does not answer.</exception>
    public async Task<QuorumClient> ConnectAsync(int member)
    {
        using var handler = new SocketsHttpHandler { UseProxy = false };
        using var http = new HttpClient(handler);
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < s_startTimeout; await Task.Delay(s_pollInterval))
        {
            foreach (var (ended, _) in _running.Where(node => node.Value.HasExited))
                throw new BrokenPromiseException($"n{ended} has ended: {GetLastLine(ended)}");
            try
            {
                using var answer = await http.GetAsync(new Uri($"http://{GetAddress(member)}/health"));
                if (answer.IsSuccessStatusCode)
                    return new(new QuorumClientOptions { Endpoints = [GetAddress(member)], RequestTimeout = s_startTimeout });
            }
            catch (HttpRequestException)
            {
                // It does not listen yet.
            }
        }

        throw new BrokenPromiseException($"n{member} does not serve: {GetLastLine(member)}");
    }

    /// <summary>Waits until a member creates a file with this extension. Returns false if none does in time.</summary>
    public async Task<bool> WaitForNewFileAsync(string extension, TimeSpan timeout, params int[] members)
    {
        var old = ListFiles(extension, members);
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < timeout; await Task.Delay(1))
            if (!old.IsSupersetOf(ListFiles(extension, members)))
                return true;
        return false;
    }

    /// <summary>Counts the files that an earlier call has seen and that are gone. Only a merge replaces an index file.</summary>
    public int CountReplaced(string extension, int member)
    {
        var current = ListFiles(extension, [member]);
        _seenFiles.UnionWith(current);
        return _seenFiles.Count(path => path.StartsWith(GetDataDirectory(member), StringComparison.Ordinal)
            && path.EndsWith(extension, StringComparison.Ordinal) && !current.Contains(path));
    }

    public void Dispose()
    {
        Kill(Members);
        _log.Dispose();
    }

    private HashSet<string> ListFiles(string extension, int[] members) =>
    [
        .. members.Select(GetDataDirectory).Where(Directory.Exists)
            .SelectMany(directory => Directory.EnumerateFiles(directory, $"*{extension}", SearchOption.AllDirectories)),
    ];

    private string GetLastLine(int member)
    {
        lock (_log) return _lastLines.GetValueOrDefault(member, "it has logged nothing");
    }
}
