using System.Globalization;

namespace ActorQuorum.TestKit.Processes;

/// <summary>The kinds of event in a <see cref="SimulationTrace"/>. Each comment lists the numeric arguments of its kind.</summary>
internal enum TraceKind
{
    /// <summary>An actor starts a batch of messages: node, number of waiting messages.</summary>
    Turn,

    Timer,

    /// <summary>A delivered message: receiver, sender.</summary>
    Delivery,

    /// <summary>A step of a disk job: node, 0 for written or 1 for flushed.</summary>
    Disk,

    /// <summary>The state of a node's core after a step: node, term, role, last index, commit index.</summary>
    State,

    /// <summary>The start or end of a fault.</summary>
    Fault,

    /// <summary>The start or end of a client's operation.</summary>
    Client,
}

/// <summary>
/// The trace of all events of a simulation, in order. Events are always hashed (FNV-1a), so that tests can cheaply verify that two runs
/// were identical. If a writer is set, they are also written as text, one line per event.
/// </summary>
internal sealed class SimulationTrace(Simulation simulation)
{
    private const ulong Prime = 0x100000001B3;
    private const int LatestLines = 40;
    private readonly Queue<string> _latest = new();

    public ulong Hash { get; private set; } = 0xCBF29CE484222325;

    public TextWriter? Writer { get; set; }

    /// <summary>
    /// The most recent lines. Fault and client events are always included. Other events are included only if <see cref="Writer"/>
    /// is set.
    /// </summary>
    public IReadOnlyCollection<string> Latest => _latest;

    public void Add(TraceKind kind, long a, long b = 0, long c = 0, long d = 0, long e = 0)
    {
        Mix((ulong)simulation.Now.Ticks);
        Mix((ulong)kind);
        Mix((ulong)a);
        Mix((ulong)b);
        Mix((ulong)c);
        Mix((ulong)d);
        Mix((ulong)e);
        if (Writer is not null) AddUnhashed(Describe());

        string Describe() => kind switch
        {
            TraceKind.Turn => $"Turn of an actor on node {a}, with {b} messages waiting",
            TraceKind.Timer when a == 0 => $"Timer in a program",
            TraceKind.Timer => $"Timer on node {a}",
            TraceKind.Delivery => $"Delivery from node {b} to node {a}",
            TraceKind.Disk => $"Disk of node {a} has {(b == 0 ? "written" : "flushed")}",
            _ => $"{kind} of node {a}: term {b}, role {c}, last index {d}, commit index {e}",
        };
    }

    public void Add(TraceKind kind, string text)
    {
        Mix((ulong)simulation.Now.Ticks);
        Mix((ulong)kind);
        foreach (var c in text) Mix(c);
        AddUnhashed($"{kind} {text}");
    }

    /// <summary>Adds a line that does not change the hash.</summary>
    public void AddUnhashed(string text)
    {
        var line = string.Create(CultureInfo.InvariantCulture, $"{simulation.Now.TotalMilliseconds,12:F3} ms  {text}");
        Writer?.WriteLine(line);
        _latest.Enqueue(line);
        if (_latest.Count > LatestLines) _latest.Dequeue();
    }

    /// <summary>Adds a value to the hash, without text.</summary>
    public void Mix(ulong value) => Hash = (Hash ^ value) * Prime;
}
