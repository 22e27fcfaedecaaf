using System.Diagnostics;
using System.Diagnostics.Metrics;
using ActorQuorum.Client;
using ActorQuorum.GenericHost;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.UserCode;
using ActorQuorum.TestKit.Hosting.Web;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace ActorQuorum.TestKit.Hosting;

/// <summary>
/// Adapts an application's .NET generic host to a simulated process (a "program"). It replaces everything that depends on the real process:
/// signal handling, clock, logging, the web server and the handlers of HTTP clients.
/// </summary>
internal sealed class SimulatedHost(ProgramContext program) : IHostLifetime, IDisposable
{
    public const string NoReloadArgument = "--hostBuilder:reloadConfigOnChange=false";

    private readonly TaskCompletionSource _started = new();
    private readonly TaskCompletionSource _disposed = new();

    public Task Started => _started.Task;

    /// <summary>Builds a default host with the services that <paramref name="register"/> adds, and starts it.</summary>
    public async Task StartAsync(Action<HostApplicationBuilder> register)
    {
        program.Process.IsStartingHost = true;
        var builder = Host.CreateApplicationBuilder([NoReloadArgument]);
        register(builder);
        Simulate(builder.Services, builder.Configuration, builder.Environment);
        var host = builder.Build();
        OnBuilt(host);
        await host.StartAsync().ConfigureAwait(false);
        _ = program.Process.ExitAfterAsync(async () =>
        {
            await host.WaitForShutdownAsync().ConfigureAwait(false);
            await ((IAsyncDisposable)host).DisposeAsync().ConfigureAwait(false);
        });
    }

    /// <summary>Replaces services of a host that is about to be built.</summary>
    public void Simulate(IServiceCollection services, IConfiguration configuration, IHostEnvironment environment)
    {
        var process = program.Process;
        if (process.HasHost)
            throw new InvalidOperationException("this program already has a host: start another program for each further host");
        process.HasHost = true;

        // A service keeps running after its start function returns, until the host stops.
        process.IsService = true;

        // A simulated crash never disposes the host, so the simulation must release these real resources itself.
        foreach (var file in ((IConfigurationRoot)configuration).Providers.OfType<FileConfigurationProvider>())
            process.Host.Resources.AddRange(new object?[] { file.Source.FileProvider, file }.OfType<IDisposable>());
        if (environment.ContentRootFileProvider is IDisposable contentRoot) process.Host.Resources.Add(contentRoot);

        // The container disposes only what a factory has returned, and does so in reverse order, so the lifetime is among the last.
        services.AddSingleton(program).AddSingleton(program.Time).AddSingleton<IHostLifetime>(_ => this);
        services.RemoveAll<ILoggerProvider>().AddSingleton<ILoggerFactory>(new SimulatedLoggerFactory(process));
        services.TryAddSingleton(program.Client);
        services.TryAddSingleton(provider => provider.GetRequiredService<QuorumClient>().Store);
        HostedLocks.AddDefault(services);
        if (services.Any(service => service.ServiceType == typeof(IServer)))
            services.RemoveAll<IServer>().AddSingleton<IServer>(provider => new SimulatedWebServer(process, provider));

        // The factory would dispose an expired handler whenever the garbage collector happens to run.
        services.PostConfigureAll<HttpClientFactoryOptions>(options =>
        {
            options.HandlerLifetime = Timeout.InfiniteTimeSpan;
            options.HttpMessageHandlerBuilderActions.Add(builder =>
            {
                if (builder.PrimaryHandler is SocketsHttpHandler or HttpClientHandler)
                    builder.PrimaryHandler = new SimulatedHttpHandler(process, []);
            });
        });
        HostedActors.Simulate(services, process.Actors);
    }

    public void OnBuilt(IHost host)
    {
        var process = program.Process;
        program.Services = host.Services;
        process.Host.Resources.Add(host.Services.GetRequiredService<IMeterFactory>());
        var lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();
        lifetime.ApplicationStarted.Register(() =>
        {
            process.IsStartingHost = false;

            // A graceful stop of the program takes the place of SIGTERM.
            process.RequestStop = lifetime.StopApplication;
            _started.SetResult();
        });

        // Like a real supervisor, kill a process that exceeds its shutdown timeout.
        var timeout = host.Services.GetRequiredService<IOptions<HostOptions>>().Value.ShutdownTimeout;
        lifetime.ApplicationStopping.Register(() => program.Time.CreateTimer(_ => Kill(), null, timeout, Timeout.InfiniteTimeSpan));

        void Kill()
        {
            process.Library.Note("is killed, because it has not stopped in time");
            process.Crash();
        }
    }

    /// <summary>
    /// Replaces the console lifetime, which would handle the signals of the real process. As in production, the host's services start
    /// without a synchronization context.
    /// </summary>
    public async Task WaitForStartAsync(CancellationToken cancellationToken)
    {
        if (MainThread.Current is not { } main) return;
        if (IsInRunAsync()) main.HostDisposed = _disposed.Task;
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _disposed.TrySetResult();

    /// <summary>Whether the host is being run until it stops, as by <c>app.Run()</c>, and not only started.</summary>
    private static bool IsInRunAsync() => new StackTrace().GetFrames().Any(frame => frame.GetMethod() is { DeclaringType: { } type } method
        && (type.DeclaringType ?? type) == typeof(HostingAbstractionsHostExtensions)
        && $"{type.Name}.{method.Name}".Contains(nameof(HostingAbstractionsHostExtensions.RunAsync)));
}
