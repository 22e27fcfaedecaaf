using System.Diagnostics;
using ActorQuorum.Client;

namespace ActorQuorum.Chaos.Platforms;

/// <summary>Uses what <c>aq</c> does only on Windows: a service, batch files, a job object, extended paths and redirected text.</summary>
internal sealed class WindowsChecks(Launcher aq)
{
    private const string Endpoint = "127.0.0.1:32111";
    private const string Service = "actorquorum";

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(1);

    private readonly Launcher _wine = aq with { Command = ["wine"] };

    /// <exception cref="BrokenPromiseException">A check fails.</exception>
    public async Task RunAsync()
    {
        Write("leader.cmd", $"@echo %ACTORQUORUM_NODE%> \"{ToWindows("leader.txt")}\"");
        Write("service.conf", $$"""
            actorquorum {
              cluster { id = service, members.n1 { peer = "127.0.0.1:32101", client = "{{Endpoint}}" } }
              node { name = n1, data-dir = {{Quote($@"\\?\{ToWindows($"service data/{new string('d', 200)}")}")}} }
              roles.on-leader = {{Quote(ToWindows("leader.cmd"))}}
              logging.file = {{Quote(ToWindows("service.log"))}}
            }
            """);
        await _wine.RunAsync("sc", "create", Service, "binpath=", $"{ToWindows(aq.Command[^1])} run -c {ToWindows("service.conf")}");
        await _wine.RunAsync("sc", "start", Service);
        await WaitAsync("a service with an extended path runs its role script", () => Read("leader.txt").Trim() == "n1");

        using var client = new QuorumClient(Endpoint);
        await client.Store.PutAsync("größe-✓", "");
        List<string> lines = [];
        using (var get = aq.Start(["get", "gr", "--prefix", "-w", "table", "--endpoints", Endpoint], lines.Add))
            await get.WaitForExitAsync();
        Require("redirected text is UTF-8", lines.Exists(line => line.Contains("größe-✓", StringComparison.Ordinal)));

        Write("args.cmd", "@echo %*> args.txt");
        await aq.RunAsync("lock", "job", "--endpoints", Endpoint, "--", "args", "plain", "two words");
        Require("aq lock finds a batch file", Read("args.txt").Trim() == "plain \"two words\"");
        await CheckJobAsync();

        await _wine.RunAsync("sc", "stop", Service);
        await WaitAsync("the service stops in order", () => Read("service.log").Contains("stopped", StringComparison.Ordinal));
    }

    private static string Quote(string path) => $"\"{path.Replace(@"\", @"\\", StringComparison.Ordinal)}\"";

    private static void Require(string promise, bool isKept)
    {
        if (!isKept) throw new BrokenPromiseException($"this is not true: {promise}");
        Console.WriteLine($"passed: {promise}");
    }

    private static async Task WaitAsync(string promise, Func<bool> isKept)
    {
        for (var clock = Stopwatch.StartNew(); !isKept() && clock.Elapsed < s_timeout;) await Task.Delay(100);
        Require(promise, isKept());
    }

    /// <summary>The driver has its own process namespace, so it sees only its own processes.</summary>
    private static bool IsRunning(string word) => Directory.GetDirectories("/proc").Any(process =>
    {
        try
        {
            return File.ReadAllText(Path.Combine(process, "cmdline")).Contains(word, StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false;
        }
    });

    private async Task CheckJobAsync()
    {
        const string Marker = "key-of-the-worker";
        Write("work.cmd", $"@{ToWindows(aq.Command[^1])} watch {Marker} --endpoints {Endpoint}");
        using var holder = aq.Start(["lock", "job", "--endpoints", Endpoint, "--", "work"], _ => { });
        await WaitAsync("the command of aq lock starts a worker", () => IsRunning(Marker));
        holder.Kill();
        await WaitAsync("the worker ends with a killed aq lock", () => !IsRunning(Marker));
    }

    private string ToWindows(string name) => $"Z:{Path.Combine(aq.Directory, name)}".Replace('/', '\\');

    private void Write(string name, string text) =>
        File.WriteAllText(Path.Combine(aq.Directory, name), $"{text}\n".ReplaceLineEndings("\r\n"));

    private string Read(string name) => Path.Combine(aq.Directory, name) is var path && File.Exists(path) ? File.ReadAllText(path) : "";
}
