using Microsoft.Extensions.Logging;

namespace ActorQuorum.RoleScripting;

/// <summary>
/// Runs the operator's role scripts: <c>roles.on-leader</c> when the node gains leadership, and <c>roles.on-follower</c> when it loses
/// leadership or first follows a leader.
/// </summary>
/// <remarks>
/// Scripts run one at a time. While a script is running, only the latest role change is kept, so the last script to run always matches the
/// current role. An on-leader script is stopped when its leadership ends. Reporting a change never blocks.
/// </remarks>
#pragma warning disable CA1001 // A CancellationTokenSource without a timer holds only memory.
internal sealed class RoleScripts(
    string node, RoleScript? onLeader, RoleScript? onFollower, Func<RoleScript, ScriptRole, CancellationToken, Task> run, ILogger logger)
#pragma warning restore CA1001
{
    private readonly Lock _gate = new();

    private ScriptRole? _latestRole;
    private ScriptRole? _lastRunRole;
    private Task _work = Task.CompletedTask;
    private CancellationTokenSource _leadershipEnded = new();
    private int _skippedChanges;
    private bool _isWorking;
    private bool _isStopped;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Terminates the processes that the last on-leader script left running.</summary>
    public Func<Task> TerminateLeaderProcesses { get; init; } = () => Task.CompletedTask;

    /// <summary>Completes when no script is running or queued.</summary>
    public Task Idle
    {
        get
        {
            lock (_gate) return _work;
        }
    }

    /// <summary>Checks that the scripts can be run, before the node starts.</summary>
    /// <exception cref="UnusableScriptException">A script is missing or not executable.</exception>
    public static void Check(Configuration.RoleOptions options)
    {
        _ = RoleScript.Create("on-leader", options.OnLeader);
        _ = RoleScript.Create("on-follower", options.OnFollower);
    }

    /// <summary>Creates the runner for a node, and checks its scripts.</summary>
    /// <exception cref="UnusableScriptException">A script is missing or not executable.</exception>
    public static RoleScripts Create(Configuration.RoleOptions options, string node, string cluster, TimeProvider time, ILogger logger)
    {
        var run = new ScriptRunner(node, cluster, options.Timeout, time, logger);
        return new(
            node, RoleScript.Create("on-leader", options.OnLeader), RoleScript.Create("on-follower", options.OnFollower),
            run.RunAsync, logger)
        {
            Time = time, TerminateLeaderProcesses = run.TerminateLeaderProcessesAsync,
        };
    }

    public void ReportRole(ScriptRole role)
    {
        lock (_gate)
        {
            if (!_isStopped) Schedule(role);
        }
    }

    /// <summary>
    /// Reports that the node has stopped. If on-leader ran last, on-follower runs to undo its work. The task completes when all
    /// scripts have exited or timed out.
    /// </summary>
    public Task StopAsync()
    {
        lock (_gate)
        {
            if (_isStopped) return _work;
            _isStopped = true;
            if (_lastRunRole is { IsLeader: true } leaderRole) Schedule(new ScriptRole(false, "", (_latestRole ?? leaderRole).Fence));
            else _latestRole = _lastRunRole;
            return _work;
        }
    }

    private void Schedule(ScriptRole role)
    {
        // Count a role change that is replaced by this one before its script could run.
        if (_isWorking && _latestRole is { } waiting && waiting.IsChangeFrom(_lastRunRole) && role.IsChangeFrom(waiting)) _skippedChanges++;
        _latestRole = role;

        // Cancel a running on-leader script when its leadership ends. If the node is stopping and is the only member, let the script
        // finish, because no other leader can follow.
        if (_isWorking && _lastRunRole is { IsLeader: true } leader && role.IsChangeFrom(leader) && !(_isStopped && leader.IsOnlyMember))
            _ = _leadershipEnded.CancelAsync();
        if (_isWorking || !role.IsChangeFrom(_lastRunRole)) return;

        // Start the worker. It runs the script for this role even if the role changes again before the task starts.
        (_isWorking, _lastRunRole, _leadershipEnded) = (true, role, new());
        _work = Task.Run(() => RunPendingAsync(role));
    }

    private async Task RunPendingAsync(ScriptRole first)
    {
        for (ScriptRole? role = first; role is not null; role = TakeNextRole())
        {
            // Run on-follower before terminating the processes of on-leader, because it may stop them more gracefully.
            if (!role.IsLeader && onFollower is not null)
                await TryAsync(onFollower, () => run(onFollower, role, CancellationToken.None)).ConfigureAwait(false);
            if (onLeader is null) continue;
            await TryAsync(onLeader, TerminateLeaderProcesses).ConfigureAwait(false);
            if (role.IsLeader) await TryAsync(onLeader, () => LeadAsync(onLeader, role, _leadershipEnded.Token)).ConfigureAwait(false);
        }
    }

    private async Task LeadAsync(RoleScript script, ScriptRole role, CancellationToken leadership)
    {
        await LeaderDelay.WaitAsync(role.StartDelay, Time, leadership).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!leadership.IsCancellationRequested) await run(script, role, leadership).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the role for which scripts must run next, or null if none must. A cancelled on-leader script counts as not run.
    /// </summary>
    private ScriptRole? TakeNextRole()
    {
        int skippedChanges;
        ScriptRole? next;
        lock (_gate)
        {
            (skippedChanges, _skippedChanges) = (_skippedChanges, 0);
            _isWorking = _latestRole is not null && (_latestRole.IsChangeFrom(_lastRunRole) || _leadershipEnded.IsCancellationRequested);
            next = _isWorking ? _lastRunRole = _latestRole : null;
            _leadershipEnded = new();
        }

        if (skippedChanges > 0)
            logger.LogWarning(
                "{Node} changed its role {Count} more times while a script was running. Scripts run only for the latest role",
                node, skippedChanges);
        return next;
    }

    private async Task TryAsync(RoleScript script, Func<Task> step)
    {
        try
        {
            await step().ConfigureAwait(false);
        }
        catch (Exception cause)
        {
            // A failed script must stop neither the next script nor the node.
            logger.LogError(cause, "{Node} {Script}: running {Path} failed: {Cause}", node, script.Name, script.Path, cause.Message);
        }
    }
}
