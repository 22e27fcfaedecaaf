using System.Diagnostics.Metrics;
using ActorQuorum.Client;
using ActorQuorum.GenericHost;
using ActorQuorum.TestKit.Cluster;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.TestKit.Hosting;

/// <summary>
/// Runs an application's .NET generic host inside a simulated process (a "program"), for <see cref="SimulatedHostExtensions"/>. It builds
/// the default host, and replaces everything that depends on the real process: signal handling, clock, logging and file watchers.
/// </summary>
internal sealed class SimulatedHost(ProgramContext program) : IHostLifetime
{
    private TimeSpan _startTimeout;
    private TimeSpan _stopTimeout;

    /// <summary>Builds the host with the services that <paramref name="register"/> adds, and starts it.</summary>
    public async Task StartAsync(Action<HostApplicationBuilder> register)
    {
        var process = program.Process;
        if (process.RequestStop is not null)
            throw new InvalidOperationException("this program already has a host: start another program for each further host");

        // A service keeps running after its start function returns, until the host stops.
        process.IsService = true;
        process.IsStartingHost = true;
        var builder = Host.CreateApplicationBuilder(["--hostBuilder:reloadConfigOnChange=false"]);
        register(builder);

        // A simulated crash never disposes the host, so the simulation must release these real resources itself.
        var files = builder.Configuration.Sources.OfType<FileConfigurationSource>().Select(source => source.FileProvider);
        process.Host.Resources.AddRange(files.Append(builder.Environment.ContentRootFileProvider).OfType<IDisposable>());
        process.Host.Resources.AddRange(((IConfigurationRoot)builder.Configuration).Providers.OfType<FileConfigurationProvider>());
        RejectUnsupportedServices(builder.Services);
        UseSimulatedServices(builder.Services);

        var host = builder.Build();
        program.Services = host.Services;
        process.Host.Resources.Add(host.Services.GetRequiredService<IMeterFactory>());
        using (var timeout = new CancellationTokenSource(_startTimeout, program.Time))
            await host.StartAsync(timeout.Token).ConfigureAwait(false);

        process.IsStartingHost = false;
        var lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();

        // A graceful stop of the program takes the place of SIGTERM.
        process.RequestStop = lifetime.StopApplication;
        lifetime.ApplicationStopping.Register(() => process.RunLater(() => _ = StopAndExitAsync(host)));
    }

    // This IHostLifetime does nothing. It replaces the console lifetime, which would handle the signals of the real process.
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private static void RejectUnsupportedServices(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType.FullName == "Microsoft.AspNetCore.Hosting.Server.IServer"))
            throw new NotSupportedException("Kestrel and other web servers cannot be simulated. Register the services without the server.");
        if (services.Any(service => service.ServiceType.IsAssignableTo(typeof(IQuorumNode))))
        {
            throw new NotSupportedException(
                "AddActorQuorum starts a real node. Call it in Program.cs, outside the registrations that the test shares. "
                + "The simulated host then provides QuorumStore and QuorumLocks from the simulated nodes.");
        }
    }

    private void UseSimulatedServices(IServiceCollection services)
    {
        services.AddSingleton(program).AddSingleton(program.Time).AddSingleton<IHostLifetime>(this);
        services.RemoveAll<ILoggerProvider>().AddSingleton<ILoggerFactory>(new SimulatedLoggerFactory(program.Process));
        services.TryAddSingleton(program.Client);
        services.TryAddSingleton(provider => provider.GetRequiredService<QuorumClient>().Store);
        HostedLocks.AddDefault(services);

        // The host would measure its timeouts in real time, so this class disables them and enforces them in virtual time.
        services.PostConfigure<HostOptions>(options =>
        {
            _startTimeout = options.StartupTimeout;
            _stopTimeout = options.ShutdownTimeout;
            options.StartupTimeout = Timeout.InfiniteTimeSpan;
            options.ShutdownTimeout = Timeout.InfiniteTimeSpan;
        });
        HostedHttpClients.Simulate(services, program.Time);
        HostedActors.Simulate(services, program.Process.Actors);
    }

    /// <summary>
    /// Stops the host gracefully. If that exceeds the host's shutdown timeout, the process is killed, as a real supervisor would do.
    /// </summary>
    private async Task StopAndExitAsync(IHost host)
    {
        var process = program.Process;
        using var timeout = new CancellationTokenSource(_stopTimeout, program.Time);
        try
        {
            await host.StopAsync(timeout.Token).WaitAsync(timeout.Token).ConfigureAwait(false);
            await ((IAsyncDisposable)host).DisposeAsync().AsTask().WaitAsync(timeout.Token).ConfigureAwait(false);
            process.Library.Note("has stopped");
            process.Exit();
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            process.Library.Note("is killed, because it has not stopped in time");
            process.Crash();
        }
#pragma warning disable CA1031 // It would end a real process.
        catch (Exception error)
#pragma warning restore CA1031
        {
            process.Fail(error);
        }
    }
}
