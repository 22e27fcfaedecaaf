namespace ActorQuorum.TestKit.Processes;

/// <summary>The base class of the simulated clients, operators and fault injectors that keep acting until a run stops them.</summary>
internal abstract class SimulatedAgent(Simulation simulation)
{
    public bool IsStopped { get; set; }

    /// <summary>Schedules an action, which is skipped if the agent has been stopped by then.</summary>
    protected void After(TimeSpan delay, Action action) => simulation.After(delay, () =>
    {
        if (!IsStopped) action();
    });
}
