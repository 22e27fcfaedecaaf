using System.ComponentModel;
using System.Diagnostics;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Locks;

namespace ActorQuorum.Cli.Simulations;

/// <summary>
/// Implements <c>aq simulate --view</c>: starts the <see cref="ReplayServer"/>, opens its page in a browser if there is one, and waits for
/// Ctrl-C.
/// </summary>
internal static class ReplaySession
{
    /// <param name="page">The URL of the page, relative to the server's address.</param>
    public static async Task<int> RunAsync(string page)
    {
        using var stop = new StopSignals();
        await using var server = await ReplayServer.StartAsync(stop.Requested);
        var address = server.Address + page;
        Console.WriteLine($"The replay is at {address}");
        if (new Uri(address).Port != ReplayServer.DefaultPort)
        {
            Console.WriteLine(
                $"Port {ReplayServer.DefaultPort} is in use. To share a link, replace the port in it with {ReplayServer.DefaultPort}.");
        }

        Console.WriteLine("Press Ctrl-C to stop.");
        OpenBrowser(address);
        await Task.Delay(Timeout.Infinite, stop.Requested).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return ExitCode.Ok;
    }

    private static void OpenBrowser(string address)
    {
        var hasScreen = OperatingSystem.IsWindows() || OperatingSystem.IsMacOS()
            || Environment.GetEnvironmentVariable("DISPLAY") is { Length: > 0 }
            || Environment.GetEnvironmentVariable("WAYLAND_DISPLAY") is { Length: > 0 };
        if (!hasScreen) return;
        try
        {
            using var browser = Process.Start(new ProcessStartInfo(address) { UseShellExecute = true });
        }
        catch (Win32Exception)
        {
            // There is no browser. The address was printed.
        }
    }
}
