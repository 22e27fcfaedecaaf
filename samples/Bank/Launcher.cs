using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Bank;

/// <summary>Runs this program as n1, n2 and n3, and restarts a process that ends. In production, a service manager does this.</summary>
internal static class Launcher
{
    public static async Task RunAsync()
    {
        using var stop = new CancellationTokenSource();
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        await Task.WhenAll(Enumerable.Range(1, 3).Select(i => KeepRunningAsync($"n{i}", $"http://127.0.0.1:{5000 + i}", stop.Token)));

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
    }

    private static async Task KeepRunningAsync(string name, string url, CancellationToken stop)
    {
        string[] settings = [$"--actorquorum:node:name={name}", $"--actorquorum:node:data-dir=data/bank/{name}", $"--urls={url}"];
        while (!stop.IsCancellationRequested)
        {
            using var process = Process.Start("dotnet", [typeof(Launcher).Assembly.Location, .. settings]);
            Console.WriteLine($"{name} is starting on {url} as process {process.Id}");
            await process.WaitForExitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // Killing is safe, because every accepted transfer is on disk.
            process.Kill();
            await process.WaitForExitAsync(CancellationToken.None);
            Console.WriteLine($"{name} has ended");
            await Task.Delay(TimeSpan.FromSeconds(1), stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
