using System.Runtime.Versioning;
using ActorQuorum.Cli.Invocation;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.WindowsServices;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// Hosts an <c>aq</c> command as a Windows service, and relays the service manager's stop request (see docs/operate/windows.md).
/// </summary>
internal static class WindowsService
{
    /// <summary>
    /// How long a stop may take, including draining requests and waiting for the user's scripts that run on a role change.
    /// </summary>
    private static readonly TimeSpan s_stopTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Signalled when the service manager asks the node to stop.</summary>
    public static CancellationToken Stopping { get; private set; }

    [SupportedOSPlatformGuard("windows")]
    public static bool IsRunning => OperatingSystem.IsWindows() && WindowsServiceHelpers.IsWindowsService();

    /// <returns>The exit code of the command.</returns>
    [SupportedOSPlatform("windows")]
    public static async Task<int> RunAsync(Func<Task<int>> command)
    {
        // A service starts in the Windows system folder, where relative data paths must not end up.
        Environment.CurrentDirectory = AppContext.BaseDirectory;
        var builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "ActorQuorum" });
        builder.Services.AddWindowsService().Configure<HostOptions>(options => options.ShutdownTimeout = s_stopTimeout);
        var host = builder.Build();
        Stopping = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        await host.StartAsync();

        // A service has no console, so its errors go to the event log.
        var errors = new StringWriter();
        Console.SetError(errors);
        var exitCode = await command();
        if (errors.ToString() is [_, ..] text)
            host.Services.GetRequiredService<ILogger<IHost>>().Log(exitCode == 0 ? LogLevel.Warning : LogLevel.Error, "{Text}", text);

        // Windows restarts a service only if it ends without reporting a stop.
        if (exitCode != ExitCode.Ok && !Stopping.IsCancellationRequested) return exitCode;
        await host.StopAsync();
        host.Dispose();
        return exitCode;
    }
}
