using System.Globalization;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Deployment;

/// <summary>A mount. Its kind is <c>ro</c>, <c>rw</c>, or <c>volume</c> for a writable Docker volume.</summary>
internal sealed record Mount(string Kind, string Source, string Target);

/// <summary>A container as a deployment file describes it. <c>User</c> is <c>UID:GID</c>.</summary>
internal sealed record ContainerSpec(string Name, string User, string WorkingDirectory, string[] Command)
{
    /// <summary>A shell command that prepares the file system, as root.</summary>
    public string ImageCommand { get; init; } = "";

    /// <summary>Each variable as <c>NAME=VALUE</c>.</summary>
    public string[] Variables { get; init; } = [];

    public Mount[] Mounts { get; init; } = [];
}

/// <summary>Namespaces with a read-only root directory, in which programs run without privileges.</summary>
internal sealed class Container(ContainerSpec spec, string address, string root, CliProcess namespaces) : IAsyncDisposable
{
    public string Name => spec.Name;

    public string Address => address;

    public CliProcess? Process { get; private set; }

    public CliProcess Start() => Process = Execute(spec.Command);

    /// <summary>Starts another program in the container, as <c>docker exec</c> does.</summary>
    public CliProcess Execute(params IEnumerable<string> command) => CliProcess.StartProgram(
        "nsenter",
        [
            "--target", namespaces.Id.ToString(CultureInfo.InvariantCulture), "--mount", "--net", "--uts", "chroot", root,
            "setpriv", "--reuid", spec.User.Split(':')[0], "--regid", spec.User.Split(':')[1], "--clear-groups", "--no-new-privs",
            "env", "-i", "-C", spec.WorkingDirectory, "PATH=/usr/local/bin:/usr/bin:/bin", .. spec.Variables, .. command,
        ]);

    /// <summary>Waits until the node listens, and repeats a probe while it answers "not ready". Returns the probe's output.</summary>
    public Task<string> WaitForAsync(string what, Func<CliProcess> probe)
    {
        CliProcess? last = null;
        return Poll.GetAsync(
            $"{Name}: {what}",
            async () =>
            {
                Process!.HasExited.ShouldBeFalse(Process.ToString());
                if (!Process.HasPrinted("serving clients")) return null;
                last = await CliProcess.RunAsync(probe());
                if (IsNotReady(last)) return null;
                last.ExitCode.ShouldBe(0, $"{last}\n{Process}");
                return last.Output;
            },
            () => $"{last}\n{Process}");
    }

    /// <summary>Sends SIGTERM, and requires a clean exit.</summary>
    public async Task StopAsync()
    {
        Signals.Send(Process!.Id, Signals.Terminate);
        (await Process.WaitForExitAsync()).ShouldBe(0, Process.ToString());
    }

    public async ValueTask DisposeAsync()
    {
        if (Process is not null) await Process.DisposeAsync();
        await namespaces.DisposeAsync();
    }

    /// <summary>Recognizes the answers of curl, <c>aq health</c> and <c>aq status</c>.</summary>
    private static bool IsNotReady(CliProcess probe) =>
        probe.HasPrinted("returned error: 503") || probe.HasPrinted(" is not ready: ") || probe.ExitCode == 3;
}
