using System.Diagnostics;

namespace ActorQuorum.Chaos.Driver;

/// <summary>
/// Runs the driver in private user, network and process namespaces. It needs no privileges there, and cannot change the machine's network.
/// When the driver ends, the kernel removes all its processes, networks and mounts.
/// </summary>
internal static class Sandbox
{
    private const string InsideVariable = "ACTORQUORUM_CHAOS_SANDBOX";

    /// <summary>The command that starts this program.</summary>
    public static string[] Command { get; } = ["dotnet", typeof(Sandbox).Assembly.Location];

    /// <remarks>Only the machine's own root can mount an image. <paramref name="keepsUser"/> leaves out the user namespace.</remarks>
    public static async Task<int> RunAsync(string[] args, Func<Task<int>> drive, bool isCrowded = true, bool keepsUser = false)
    {
        if (Environment.GetEnvironmentVariable(InsideVariable) is not null)
        {
            // The input closes when the outer process ends, even if it is killed.
            new Thread(ExitWhenInputCloses) { IsBackground = true }.Start();
            return await drive();
        }

        return await EnterAsync(args, isCrowded, keepsUser);
    }

    /// <summary>Starts this program in a new sandbox, and returns its exit code.</summary>
    public static async Task<int> EnterAsync(string[] args, bool isCrowded = true, bool keepsUser = false)
    {
        string[] user = keepsUser ? [] : ["--map-root-user"];
        var start = new ProcessStartInfo(
            "unshare", [.. user, "--net", "--pid", "--fork", "--kill-child", "--mount-proc", .. Command, .. args])
        {
            RedirectStandardInput = true,
            Environment = { [InsideVariable] = "1", ["DOTNET_EnableDiagnostics"] = "0" },
        };
        if (isCrowded)
        {
            // The members inherit these settings. Without recompilation and spinning, twenty of them fit on two cores.
            start.Environment["DOTNET_EnableWriteXorExecute"] = "0";
            start.Environment["DOTNET_TC_CallCounting"] = "0";
            start.Environment["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0";
            start.Environment["DOTNET_ThreadPool_ForceMinWorkerThreads"] = "10";
        }

        using var driver = Process.Start(start)!;
        await driver.WaitForExitAsync();
        return driver.ExitCode;
    }

    private static void ExitWhenInputCloses()
    {
        Console.OpenStandardInput().CopyTo(Stream.Null);
        Environment.Exit(1);
    }
}
