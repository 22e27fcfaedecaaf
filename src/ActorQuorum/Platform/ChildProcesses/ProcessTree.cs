using System.Diagnostics;

namespace ActorQuorum.Platform.ChildProcesses;

/// <summary>
/// Finds, signals and kills child processes together with all their descendants, so that a stopped script or command leaves nothing
/// running. It works only where <see cref="ProcessEntry.IsSupported"/> is true.
/// </summary>
/// <param name="isRoot">Selects the processes whose descendants belong to the tree. It must select only what this process started.</param>
/// <param name="mustTerminate">
/// Selects the processes of the tree that must terminate. The others are neither signalled nor waited for.
/// </param>
internal sealed class ProcessTree(Func<ProcessEntry, bool> isRoot, Func<ProcessEntry, bool> mustTerminate)
{
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(20);

    // A process that belongs to another user, or is blocked on faulty hardware, may never exit.
    private static readonly TimeSpan s_killTimeout = TimeSpan.FromSeconds(2);

    // The known processes, remembered so that a process stays in the tree after its parent has exited.
    private HashSet<(int Id, long StartTime)> _members = [];

    /// <summary>Runs before each scan of the processes.</summary>
    public Action? BeforeScan { get; init; }

    /// <summary>Sends a signal to the processes.</summary>
    /// <returns>The number of processes that were signalled.</returns>
    public int Signal(int signal)
    {
        var processes = Find();
        foreach (var process in processes) ProcessEntry.Signal(process.Id, signal);
        return processes.Count;
    }

    /// <summary>Waits until all processes have exited.</summary>
    /// <returns>False if the timeout passed first, or if <paramref name="isUrgent"/> returned true.</returns>
    public async Task<bool> WaitAsync(TimeSpan timeout, Func<bool>? isUrgent = null)
    {
        var start = Stopwatch.GetTimestamp();
        while (Find().Count > 0)
        {
            if (Stopwatch.GetElapsedTime(start) >= timeout || isUrgent?.Invoke() == true) return false;
            await Task.Delay(s_pollInterval).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Kills the processes, including those that they start in the meantime.</summary>
    /// <returns>The ids of the processes that could not be killed.</returns>
    public async Task<int[]> KillAsync()
    {
        var start = Stopwatch.GetTimestamp();
        while (Signal(ProcessEntry.Kill) > 0)
        {
            await Task.Delay(s_pollInterval).ConfigureAwait(false);
            if (Stopwatch.GetElapsedTime(start) >= s_killTimeout) return [.. Find().Select(process => process.Id)];
        }

        return [];
    }

    /// <summary>Lists parents before their children, so that a script is signalled before it can react to a child's exit.</summary>
    private List<ProcessEntry> Find()
    {
        BeforeScan?.Invoke();
        var all = ProcessEntry.ReadAll();
        var children = all.ToLookup(process => process.Parent);
        var found = all.FindAll(process => _members.Contains((process.Id, process.StartTime)) || isRoot(process));
        _members = [.. found.Select(process => (process.Id, process.StartTime))];
        for (var i = 0; i < found.Count; i++)
        {
            foreach (var child in children[found[i].Id])
                if (child.StartTime >= found[i].StartTime && _members.Add((child.Id, child.StartTime))) found.Add(child);
        }

        return [.. found.Where(mustTerminate).OrderBy(process => process.StartTime).ThenBy(process => process.Id)];
    }
}
