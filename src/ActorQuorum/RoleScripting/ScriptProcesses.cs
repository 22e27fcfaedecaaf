using System.Diagnostics;
using ActorQuorum.Platform.ChildProcesses;

namespace ActorQuorum.RoleScripting;

/// <summary>
/// Finds and stops the processes of one run of a role script or backup command, on Linux. They inherit an environment variable with a
/// random value, which identifies them even after their parent has exited.
/// </summary>
internal sealed class ScriptProcesses
{
    public const string EnvironmentVariable = "ACTORQUORUM_SCRIPT_ID";

    // The time between SIGTERM and SIGKILL. It is short, because the next leader starts its script soon.
    private static readonly TimeSpan s_grace = TimeSpan.FromMilliseconds(200);

    public string Id { get; } = Guid.NewGuid().ToString("n");

    /// <summary>Kills a running script and all its descendants.</summary>
    /// <returns>The ids of the processes that could not be killed.</returns>
    public Task<int[]> KillAsync(Process script) => CreateTree(script).KillAsync();

    /// <summary>Like <see cref="KillAsync"/>, but sends SIGTERM first.</summary>
    public Task<int[]> TerminateAsync(Process script) => TerminateAsync(CreateTree(script));

    /// <summary>Terminates the processes that the script left behind, except for daemons.</summary>
    /// <returns>The ids of the processes that could not be killed.</returns>
    public Task<int[]> TerminateBackgroundAsync() => TerminateAsync(CreateTree(script: null));

    private static async Task<int[]> TerminateAsync(ProcessTree tree) =>
        tree.Signal(ProcessEntry.Terminate) == 0 || await tree.WaitAsync(s_grace).ConfigureAwait(false)
            ? []
            : await tree.KillAsync().ConfigureAwait(false);

    /// <param name="script">The running script, or null after it has exited. Daemons are then spared.</param>
    private ProcessTree CreateTree(Process? script)
    {
        var self = ProcessEntry.Current;
        return new(
            isRoot: process => (process.Id == script?.Id && !script.HasExited)
                || (process.StartTime >= self.StartTime && process.HasEnvironmentVariable(EnvironmentVariable, Id)),
            mustTerminate: process => !process.IsZombie && !(script is null && process.IsDaemon(self)));
    }
}
