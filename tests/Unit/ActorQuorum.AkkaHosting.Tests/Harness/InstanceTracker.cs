namespace ActorQuorum.AkkaHosting.Tests.Harness;

/// <summary>Tracks the running instances of an actor that should have only one instance at a time.</summary>
internal sealed class InstanceTracker
{
    private readonly Lock _gate = new();
    private readonly List<string> _running = [];

    public int MaxConcurrent { get; private set; }

    /// <summary>The addresses of the systems with a running instance.</summary>
    public string[] Running
    {
        get
        {
            lock (_gate) return [.. _running];
        }
    }

    public void Begin(string address)
    {
        lock (_gate)
        {
            _running.Add(address);
            MaxConcurrent = Math.Max(MaxConcurrent, _running.Count);
        }
    }

    public void End(string address)
    {
        lock (_gate) _running.Remove(address);
    }
}
