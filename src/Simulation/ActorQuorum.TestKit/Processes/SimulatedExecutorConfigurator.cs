using Akka.Configuration;
using Akka.Dispatch;

namespace ActorQuorum.TestKit.Processes;

/// <summary>
/// Gives the dispatchers of a <see cref="SimulatedProcess"/> an executor that runs on the simulation's thread. Akka instantiates
/// this class from the configuration.
/// </summary>
internal sealed class SimulatedExecutorConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public override ExecutorService Produce(string id) => new SimulatedExecutor(id, SimulatedProcess.Current);

    private sealed class SimulatedExecutor(string id, SimulatedProcess process) : ExecutorService(id)
    {
        public override void Execute(IRunnable run) => process.Execute(run);

        public override void Shutdown()
        {
        }
    }
}
