using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Scripts;
using ActorQuorum.TestKit.Hosting.Web;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.TestKit.Hosting;

/// <summary>
/// Extension methods that run an application's own <c>Main</c>, or a host with its service registrations, as a program (a simulated
/// application process), and that call its HTTP endpoints.
/// </summary>
public static class SimulatedHostExtensions
{
    /// <summary>
    /// Starts a program (a simulated application process) that runs an application's <c>Main</c>, such as its <c>Program.cs</c>. The
    /// program counts as completed once the application's host has started, and it exits when <c>Main</c> returns.
    /// </summary>
    /// <remarks>
    /// The application's clients connect to the simulated nodes, and a node that it embeds takes the place of the simulated node with the
    /// same name. Other programs reach its endpoints through <see cref="CreateHttpClient"/>.
    /// </remarks>
    /// <typeparam name="TEntryPoint">Any type of the application's executable project, usually <c>Program</c>.</typeparam>
    /// <param name="cluster">The simulated cluster.</param>
    /// <param name="name">The program's name, which is also its host name in URLs.</param>
    /// <param name="arguments">The command-line arguments. Two settings for the host are appended to them.</param>
    /// <param name="replaceServices">Runs after the application's registrations, for example to replace a database with a fake.</param>
    /// <returns>The started program.</returns>
    /// <exception cref="ArgumentException">The type's assembly has no <c>Main</c>.</exception>
    public static SimulatedProgram StartApplication<TEntryPoint>(
        this SimulatedCluster cluster, string name, IEnumerable<string>? arguments = null,
        Action<IServiceCollection>? replaceServices = null)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        var main = SimulatedApplication.FindMain(typeof(TEntryPoint).Assembly);
        string[] copy = [.. arguments ?? []];
        cluster.UserHost.Statics?.Include(main);
        return cluster.StartProgram(
            name, program => new SimulatedApplication(program, replaceServices).StartAsync(() => SimulatedApplication.Invoke(main, copy)));
    }

    /// <summary>Like <see cref="StartApplication{TEntryPoint}"/>, but runs a function in place of an executable's <c>Main</c>.</summary>
    /// <param name="cluster">The simulated cluster.</param>
    /// <param name="name">The program's name, which is also its host name in URLs.</param>
    /// <param name="main">
    /// Builds a host or a <c>WebApplication</c> from the arguments that it receives, and awaits its <c>RunAsync</c>. It runs again after
    /// each restart.
    /// </param>
    /// <returns>The started program.</returns>
    public static SimulatedProgram StartApplication(this SimulatedCluster cluster, string name, Func<string[], Task> main)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentNullException.ThrowIfNull(main);
        cluster.UserHost.Statics?.Include(main);
        return cluster.StartProgram(
            name,
            program => new SimulatedApplication(program, replaceServices: null).StartAsync(() => main([SimulatedHost.NoReloadArgument])));
    }

    /// <summary>Creates a client for the HTTP endpoints of applications that <c>StartApplication</c> has started.</summary>
    /// <remarks>
    /// Requests cross the simulated network, so a fault can lose a request or its response, which throws an
    /// <see cref="HttpRequestException"/>. Bodies are buffered, and the client neither follows redirects nor keeps cookies.
    /// </remarks>
    /// <param name="program">The program that sends the requests.</param>
    /// <param name="replicas">
    /// The names of the applications for relative URLs. As with a load balancer, each request goes to a random one that is running and
    /// not paused.
    /// </param>
    /// <returns>The client. Only this program's code may use it.</returns>
    public static HttpClient CreateHttpClient(this ProgramContext program, params string[] replicas)
    {
        ArgumentNullException.ThrowIfNull(program);
        ArgumentNullException.ThrowIfNull(replicas);
        return new(new SimulatedHttpHandler(program.Process, [.. replicas]))
        {
            BaseAddress = replicas is [var first, ..] ? new($"http://{first}") : null,
        };
    }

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
    /// <exception cref="NotSupportedException">The application uses Akka.Remote or Akka.Cluster, which cannot be simulated.</exception>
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
