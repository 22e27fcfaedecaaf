using System.Collections.Concurrent;
using System.Diagnostics;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>A member's <c>aq run</c> with a small heap. Its log covers all its starts.</summary>
internal sealed class NodeProcess(string name, string program, IReadOnlyList<string> arguments, Violations violations) : IDisposable
{
    private readonly ConcurrentQueue<string> _log = new();
    private Process? _process;
    private volatile bool _isKilled;

    public string Name => name;

    public IReadOnlyList<string> Log => [.. _log];

    public void Start()
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment["DOTNET_GCHeapHardLimit"] = $"0x{PressurePlan.HeapBytes:X}";
        _isKilled = false;
        _process = new() { StartInfo = start, EnableRaisingEvents = true };
        _process.OutputDataReceived += OnLine;
        _process.ErrorDataReceived += OnLine;
        _process.Exited += OnExited;
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public void Kill()
    {
        if (_process is null) return;
        _isKilled = true;
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        _process = null;
    }

    public void Dispose() => Kill();

    private void OnExited(object? sender, EventArgs e)
    {
        if (!_isKilled && sender == _process) violations.Add("no node ends", $"{name} has ended");
    }

    private void OnLine(object sender, DataReceivedEventArgs line)
    {
        if (line.Data is not { } text) return;
        _log.Enqueue(text);
        var isOutOfMemory = text.Contains("OutOfMemory", StringComparison.Ordinal)
            || text.Contains("out of memory", StringComparison.OrdinalIgnoreCase);
        if (isOutOfMemory) violations.Add("no node runs out of memory", $"{name} logged: {text}");
    }
}
