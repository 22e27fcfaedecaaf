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

    /// <summary>Repeats a probe until it succeeds, and returns its output. Fails at once if the container's process has ended.</summary>
    public Task<string> WaitForAsync(string what, Func<CliProcess> probe)
    {
        CliProcess? last = null;
        return Eventually.GetAsync(
            $"{Name}: {what}",
            async () =>
            {
                Process!.HasExited.ShouldBeFalse(Process.ToString());
                last = await CliProcess.RunAsync(probe());
                return last.ExitCode == 0 ? last.Output : null;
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
}
