using System.Diagnostics;
using System.Globalization;

namespace ActorQuorum.Benchmarks.Harness;

/// <summary>Records the time of day at which a node was stopped, to compare it with the times in logs.</summary>
internal sealed class StopTime
{
    public TimeSpan Time { get; private set; }

    public void SetToNow() => Time = DateTime.Now.TimeOfDay;
}

/// <summary>A set of <c>aq vote</c> processes on loopback.</summary>
internal sealed class VotingProcesses : IDisposable
{
    private const int BasePort = 23_400;
    private const int BroadcastPort = 61_095;
    private readonly List<VotingProcess> _all = [];

    public List<VotingProcess> Running { get; } = [];

    public VotingProcess Start(string name)
    {
        var node = new VotingProcess(name, BasePort + _all.Count, BroadcastPort);
        _all.Add(node);
        Running.Add(node);
        return node;
    }

    public void Dispose()
    {
        foreach (var node in _all) node.Dispose();
    }
}

/// <summary>An <c>aq vote</c> process and its timestamped log lines.</summary>
internal sealed class VotingProcess : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private const string TimeFormat = "HH:mm:ss.fff";
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private readonly List<(TimeSpan At, string Text)> _lines = [];
    private readonly ChildProcess _process;

    public VotingProcess(string name, int port, int broadcastPort)
    {
        Name = name;
        string[] words = ["vote", "127.0.0.1", Text(port), "127.255.255.255", Text(broadcastPort), "-n", name];
        _process = new([ChildProcess.Aq, .. words], new() { OnOutput = RecordLine });
    }

    public string Name { get; }

    public string? Master => LatestMaster.Name;

    public (string? Name, TimeSpan At) LatestMaster => Masters().LastOrDefault();

    public TimeSpan ProcessorTime => _process.ProcessorTime;

    public long MemoryBytes => _process.MemoryBytes;

    public void Kill(StopTime at)
    {
        at.SetToNow();
        _process.Dispose();
    }

    public void Leave(StopTime at)
    {
        at.SetToNow();
        _process.Type("q");
    }

    /// <summary>Waits until the process logs a text, and returns the timestamp of that line.</summary>
    public async Task<TimeSpan> WaitForLineAsync(string text) => (await FindAsync(
        $"prints \"{text}\"", () => Lines().Where(line => line.Text.Contains(text, StringComparison.Ordinal)).Take(1).ToArray())).At;

    /// <summary>Waits for the first new master after <paramref name="since"/>, and returns it with the time it was logged.</summary>
    public Task<(string Name, TimeSpan At)> WaitForMasterAsync(TimeSpan since, string oldMaster) =>
        FindAsync("has a master", () => Masters().Where(set => set.At > since && set.Name != oldMaster).Take(1).ToArray());

    public void Dispose() => _process.Dispose();

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private async Task<T> FindAsync<T>(string what, Func<T[]> find)
    {
        var startedAt = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(startedAt) < Timeout)
        {
            if (find() is [var found]) return found;
            await Task.Delay(Pause);
        }

        throw new TimeoutException($"{Name} never {what}:\n{string.Join('\n', Lines().Select(line => line.Text))}");
    }

    private IEnumerable<(string Name, TimeSpan At)> Masters() =>
        from line in Lines()
        let words = line.Text.Split(' ')
        let set = Array.IndexOf(words, "set")
        where set > 0 && line.Text.Contains(" as new master", StringComparison.Ordinal)
        select (words[set + 1], line.At);

    private (TimeSpan At, string Text)[] Lines()
    {
        lock (_lines) return [.. _lines];
    }

    private void RecordLine(string line)
    {
        if (line.Length < TimeFormat.Length) return;
        var timestamp = line.AsSpan(0, TimeFormat.Length);
        if (!TimeOnly.TryParseExact(timestamp, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out var at)) return;
        lock (_lines) _lines.Add((at.ToTimeSpan(), line));
    }
}
