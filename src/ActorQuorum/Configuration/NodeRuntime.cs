namespace ActorQuorum.Configuration;

/// <summary>How the node's actors are scheduled (<c>runtime</c>).</summary>
public enum NodeRuntime
{
    /// <summary>
    /// All of the node's actors run on one thread. This avoids handoffs between threads, so it is fastest on machines with few cores.
    /// </summary>
    Loop,

    /// <summary>The actors run on the thread pool. This suits many nodes in one process.</summary>
    Pool,

    /// <summary>Each actor has its own thread.</summary>
    Threads,
}
