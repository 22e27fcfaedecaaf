using System.Collections.Concurrent;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>The broken rules of one seed. The first one ends the run. This class is thread-safe.</summary>
internal sealed class Violations : IDisposable
{
    private readonly ConcurrentQueue<string> _found = new();
    private readonly CancellationTokenSource _any = new();

    public CancellationToken Any => _any.Token;

    public IReadOnlyList<string> Found => [.. _found];

    public void Add(string rule, string detail)
    {
        _found.Enqueue($"{rule}: {detail}");
        _any.Cancel();
    }

    public void Dispose() => _any.Dispose();
}
