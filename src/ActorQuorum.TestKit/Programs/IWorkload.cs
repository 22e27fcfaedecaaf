namespace ActorQuorum.TestKit.Programs;

/// <summary>Programs that use the cluster during a <see cref="SimulationRun"/>.</summary>
internal interface IWorkload
{
    void Start();

    /// <summary>Runs the cluster after the faults have ended, until the programs have made progress and have stopped.</summary>
    /// <exception cref="TimeoutException">A step took longer than <paramref name="withinSeconds"/>.</exception>
    void Finish(double withinSeconds);
}
