namespace ActorQuorum.AkkaHosting.Tests.Harness;

/// <summary>Tracks the running instances of an actor that should have only one instance at a time.</summary>
internal sealed class Runs
{
    private readonly Lock _gate = new();
    private readonly List<string> _running = [];

    public int Most { get; private set; }

    /// <summary>The addresses of the systems with a running instance.</summary>
    public string[] Running
    {
        get
        {
            lock (_gate) return [.. _running];
        }
    }

    public void Begin(string where)
    {
        lock (_gate)
        {
            _running.Add(where);
            Most = Math.Max(Most, _running.Count);
        }
    }

    public void End(string where)
    {
        lock (_gate) _running.Remove(where);
    }
}
