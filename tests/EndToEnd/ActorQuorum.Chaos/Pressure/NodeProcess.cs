using System.Collections.Concurrent;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>A member's <c>aq run</c> with a small heap. Its log covers all its starts.</summary>
internal sealed class NodeProcess(string name, string program, IReadOnlyList<string> arguments, Violations violations) : IDisposable
{
    private readonly ConcurrentQueue<string> _log = new();
    private ChildProcess? _process;

    public string Name => name;

    public IReadOnlyList<string> Log => [.. _log];

    public void Start() => _process = new(
        [program, .. arguments], new() { HeapBytes = PressurePlan.HeapBytes, OnOutput = OnLine, OnError = OnLine, OnExit = OnExit });

    public void Kill() => _process?.Dispose();

    public void Dispose() => Kill();

    private void OnExit(ChildProcess process)
    {
        if (!process.WasKilled) violations.Add("no node ends", $"{name} has ended");
    }

    private void OnLine(string text)
    {
        _log.Enqueue(text);
        var isOutOfMemory = text.Contains("OutOfMemory", StringComparison.Ordinal)
            || text.Contains("out of memory", StringComparison.OrdinalIgnoreCase);
        if (isOutOfMemory) violations.Add("no node runs out of memory", $"{name} logged: {text}");
    }
}
