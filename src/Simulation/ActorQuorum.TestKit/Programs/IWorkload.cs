namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// A set of simulated clients that use the cluster during a <see cref="SimulationRun"/> and check the results that they get.
/// </summary>
internal interface IWorkload
{
    void Start();

    /// <summary>
    /// Called after the faults have ended. Runs the cluster until the workload has made progress and has stopped, and makes its final
    /// checks.
    /// </summary>
    /// <exception cref="TimeoutException">One of the waits took longer than <paramref name="withinSeconds"/>.</exception>
    void Finish(double withinSeconds);
}
