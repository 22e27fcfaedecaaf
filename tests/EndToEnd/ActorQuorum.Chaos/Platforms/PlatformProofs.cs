using ActorQuorum.Chaos.Driver;
using ActorQuorum.Chaos.Pressure;

namespace ActorQuorum.Chaos.Platforms;

/// <summary>The proofs <c>power</c>, <c>windows</c> and <c>arm</c>. <c>tests/Scripts/prove.ps1</c> builds their programs.</summary>
internal static class PlatformProofs
{
    /// <summary>The exit code if this machine cannot run a proof.</summary>
    private const int Skipped = 3;

    public static Task<int> RunPowerAsync(string[] args, string directory, string program, int seed, int cuts) =>
        RunAsync(args, directory, () => new PowerProof(directory, program, seed).RunAsync(cuts), keepsUser: true);

    public static Task<int> RunArmAsync(string[] args, string directory, string armProgram, string program) =>
        RunAsync(args, directory, async () =>
        {
            // qemu does not notice code that is written through a second mapping.
            Environment.SetEnvironmentVariable("DOTNET_EnableWriteXorExecute", "0");
            var emulated = new Launcher(directory, "qemu-aarch64", "-L", "/usr/aarch64-linux-gnu", armProgram);
            using var proof = new EmulatedProof(emulated, new(directory, program));
            await proof.RunAsync();
        });

    /// <summary><paramref name="built"/> has the folders <c>aq</c>, <c>runner</c> and <c>runtime</c>.</summary>
    public static Task<int> RunWindowsAsync(string[] args, string directory, string built, string causesFile, string[] assemblies) =>
        RunAsync(args, directory, async () =>
        {
            StartWine(Path.Combine(directory, "wine"), Path.Combine(built, "runtime"));
            var aq = new Launcher(directory, "wine", Path.Combine(built, "aq", "aq.exe"));
            await new WindowsChecks(aq).RunAsync();
            using (var proof = new EmulatedProof(aq, aq)) await proof.RunAsync();
            if (assemblies.Length > 0) await new WineSuite(directory, Path.Combine(built, "runner"), causesFile).RunAsync(assemblies);
        });

    private static void StartWine(string prefix, string dotnetRoot)
    {
        Environment.SetEnvironmentVariable("WINEPREFIX", prefix);
        Environment.SetEnvironmentVariable("WINEDEBUG", "-all,err+sc");
        Environment.SetEnvironmentVariable("DOTNET_ROOT", $"Z:{dotnetRoot}");
        Environment.SetEnvironmentVariable("DOTNET_EnableWriteXorExecute", "0");

        // Wine crashes the runtime less often with fewer collections.
        Environment.SetEnvironmentVariable("DOTNET_GCgen0size", "0x10000000");

        // The override keeps Wine from offering Mono. Its service manager works only from the second start on.
        Directory.CreateDirectory(prefix);
        RunSilently("WINEDLLOVERRIDES='mscoree=;mshtml=' wine wineboot -i && wineserver -w");
        RunSilently("wineserver -p && wine wineboot");

        // The server and its services must not inherit a pipe, because they would keep it open.
        static void RunSilently(string commands) => SmallDisk.Run("sh", "-c", $"{{ {commands}; }} >/dev/null 2>&1");
    }

    private static Task<int> RunAsync(string[] args, string directory, Func<Task> prove, bool keepsUser = false) => Sandbox.RunAsync(
        args,
        async () =>
        {
            try
            {
                Directory.CreateDirectory(directory);
                SmallDisk.Run("ip", "link", "set", "lo", "up");
                await prove();
                return 0;
            }
            catch (SetupException e)
            {
                Console.WriteLine($"skipped: {e.Message}");
                return Skipped;
            }
            catch (BrokenPromiseException e)
            {
                Console.WriteLine($"failed: {e.Message}");
                Console.WriteLine($"The logs are in {directory}.");
                return 1;
            }
        },
        isCrowded: false,
        keepsUser);
}
