using System.Diagnostics;
using System.Reflection;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.UserCode;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.TestKit.Hosting;

/// <summary>
/// Runs an application's own <c>Main</c> as a program (a simulated application process), which exits when <c>Main</c> returns.
/// </summary>
/// <remarks>
/// Like <c>WebApplicationFactory</c>, it listens for the diagnostic events that .NET raises while <c>Main</c> builds its host, and adds the
/// services of a <see cref="SimulatedHost"/> after the application's own.
/// </remarks>
#pragma warning disable CA1001 // The application's own container disposes the host.
internal sealed class SimulatedApplication(ProgramContext program, Action<IServiceCollection>? replaceServices)
    : IObserver<KeyValuePair<string, object?>>
#pragma warning restore CA1001
{
    private static readonly AsyncLocal<SimulatedApplication?> s_current = new();

    private readonly SimulatedHost _host = new(program);

    static SimulatedApplication() => DiagnosticListener.AllListeners.Subscribe(new HostListeners());

    /// <summary>Returns an assembly's <c>Main</c>. For an async one, that is not the entry point, which blocks on its result.</summary>
    /// <exception cref="ArgumentException">The assembly is a library.</exception>
    public static MethodInfo FindMain(Assembly assembly)
    {
        var entry = assembly.EntryPoint ?? throw new ArgumentException(
            $"{assembly.GetName().Name} has no Main method: pass a type of the application's executable project, such as Program");
        if (entry.Name != "<Main>") return entry;
        return entry.DeclaringType!.GetMethods(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic)
            .First(method => method.Name is "Main" or "<Main>$" && method.ReturnType.IsAssignableTo(typeof(Task)));
    }

    public static Task Invoke(MethodInfo main, IEnumerable<string> arguments)
    {
        // The host finds its controllers by the application's name, and must not start a file watcher for each simulated start.
        string[] all = [.. arguments, $"--applicationName={main.Module.Assembly.GetName().Name}", SimulatedHost.NoReloadArgument];
        object[] parameters = main.GetParameters().Length == 0 ? [] : [all];
        return main.Invoke(null, BindingFlags.DoNotWrapExceptions, binder: null, parameters, culture: null) as Task ?? Task.CompletedTask;
    }

    /// <summary>Starts <c>Main</c>. The task completes when the application's host has started.</summary>
    public Task StartAsync(Func<Task> main)
    {
        program.Process.IsStartingHost = true;
        MainThread.Start(program.Process, () =>
        {
            s_current.Value = this;
            _ = program.Process.ExitAfterAsync(main);
        });
        return _host.Started;
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value is { Key: "HostBuilt", Value: IHost host }) _host.OnBuilt(host);
        if (value is not { Key: "HostBuilding", Value: IHostBuilder builder }) return;
        builder.ConfigureServices((context, services) =>
        {
            replaceServices?.Invoke(services);
            _host.Simulate(services, context.Configuration, context.HostingEnvironment);
        });
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }

    /// <summary>.NET creates a listener for each host that it builds, on the thread that builds the host.</summary>
    private sealed class HostListeners : IObserver<DiagnosticListener>
    {
        public void OnNext(DiagnosticListener value)
        {
            if (value.Name == "Microsoft.Extensions.Hosting" && s_current.Value is { } application) value.Subscribe(application);
        }

        public void OnCompleted()
        {
        }

        public void OnError(Exception error)
        {
        }
    }
}
