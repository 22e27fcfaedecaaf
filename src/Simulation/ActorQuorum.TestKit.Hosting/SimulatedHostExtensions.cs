using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Scripts;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.TestKit.Hosting;

/// <summary>
/// Extension methods that run an application's .NET generic host, with its production service registrations, in a program (a simulated
/// application process).
/// </summary>
public static class SimulatedHostExtensions
{
    /// <summary>
    /// Starts a program (a simulated application process) that builds and runs a generic host. The program counts as completed once the
    /// host has started.
    /// </summary>
    /// <remarks>
    /// The client that <c>AddQuorumClient</c> registers connects to the simulated nodes, and keeps its other options, such as the request
    /// timeout. A replica that registers for service discovery has the address <c>http://NAME</c>.
    /// </remarks>
    /// <param name="cluster">The simulated cluster that the application connects to.</param>
    /// <param name="name">The program's name.</param>
    /// <param name="register">Adds the application's settings and services. It runs again after each restart.</param>
    /// <returns>The started program.</returns>
    public static SimulatedProgram StartHost(this SimulatedCluster cluster, string name, Action<HostApplicationBuilder> register)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        SeededTest.RequireSynchronous(register);
        return cluster.StartProgram(name, program => program.StartHostAsync(register));
    }

    /// <summary>
    /// Builds and starts a generic host in the current program. The host uses the simulation's clients, <see cref="TimeProvider"/> and log.
    /// </summary>
    /// <param name="program">The program. It ends when the host has stopped.</param>
    /// <param name="register">Adds the application's settings and services.</param>
    /// <returns>A task that completes when the host has started. <see cref="ProgramContext.Services"/> then has its services.</returns>
    /// <exception cref="NotSupportedException">
    /// The application registers a web server, an embedded node, Akka.Remote or Akka.Cluster, none of which can be simulated.
    /// </exception>
    public static Task StartHostAsync(this ProgramContext program, Action<HostApplicationBuilder> register)
    {
        ArgumentNullException.ThrowIfNull(program);
        SeededTest.RequireSynchronous(register);
        if (!program.Process.IsCurrent) throw new InvalidOperationException($"only the code of {program.Name} can start its host");

        // Also check the application's assembly for static state, which all simulated processes would share.
        program.Process.Host.Statics?.Include(register);

        // As in production, the host has no synchronization context.
        return Task.Run(() => new SimulatedHost(program).StartAsync(register));
    }
}
