using System.Diagnostics;
using System.Globalization;
using ActorQuorum.RoleScripting;

namespace ActorQuorum.Tests.RoleScripting;

[Trait("Row", "QC-9")]
public sealed class ScriptRunTests : IDisposable
{
    private static readonly TimeSpan LongTimeout = TimeSpan.FromMinutes(5);
    private readonly ScriptDirectory _shell = new();
    private readonly RecordingLogger _log = new();

    public void Dispose() => _shell.Dispose();

    [SkippableFact]
    public async Task The_environment_of_a_script_has_the_leader_and_its_term()
    {
        await RunAsync("env", new(true, "n 1", Fence.FromTerm(7)));
        foreach (var line in (string[])
        ["ACTORQUORUM_CLUSTER=shop", "ACTORQUORUM_NODE=n 1", "ACTORQUORUM_ROLE=leader", "ACTORQUORUM_LEADER=n 1", "ACTORQUORUM_TERM=7"])
        {
            _log.Infos.ShouldContain(text => text.Contains("on-leader: " + line, StringComparison.Ordinal));
        }

        _log.Infos.ShouldNotContain(text => text.Contains("ACTORQUORUM_EPOCH", StringComparison.Ordinal));
        await RunAsync("env", new(false, "", Fence.FromEpoch(0xf0, 3)));
        foreach (var line in (string[])
            ["ACTORQUORUM_ROLE=follower", "ACTORQUORUM_LEADER=", "ACTORQUORUM_EPOCH=3", "ACTORQUORUM_FORMATION=f0"])
            _log.Infos.ShouldContain(text => text.TrimEnd().EndsWith("on-leader: " + line, StringComparison.Ordinal));
    }

    [SkippableFact]
    public async Task The_output_and_the_exit_code_of_a_script_are_logged()
    {
        await RunAsync("echo fine; echo bad >&2; exit 3");
        _log.Infos.ShouldContain(line => line.Contains("n1 on-leader: fine", StringComparison.Ordinal));
        _log.Warnings.ShouldContain(line => line.Contains("n1 on-leader: bad", StringComparison.Ordinal));
        _log.Warnings.ShouldContain(line => line.Contains("exited with code 3", StringComparison.Ordinal));
    }

    [SkippableFact]
    public async Task The_path_of_a_script_is_not_interpreted_by_a_shell()
    {
        SkipWithoutShell();

        // A shell would create this file in the working directory, which the script inherits.
        var mark = $"mark-{Guid.NewGuid():N}";
        var script = RoleScript.Create("on-leader", _shell.Write($"a; touch {mark} $(touch {mark}) '\"'", "#!/bin/sh\necho \"ran $0\"\n"))!;
        await new ScriptRunner("n1", "shop", LongTimeout, TimeProvider.System, _log).RunAsync(script, LeaderRole());
        _log.Infos.ShouldContain(line => line.Contains("ran " + script.Path, StringComparison.Ordinal));
        File.Exists(mark).ShouldBeFalse();
    }

    [SkippableFact]
    public async Task A_script_has_no_input()
    {
        await RunAsync("cat; echo read");
        _log.Infos.ShouldContain(line => line.Contains("on-leader: read", StringComparison.Ordinal));
    }

    [SkippableFact]
    public async Task A_hanging_script_is_killed_with_its_child_processes()
    {
        var (pids, time) = (_shell.GetPath("pids"), new ManualTime());
        var run = RunAsync($"sleep 1000 &\necho $! > '{pids}'\necho $$ >> '{pids}'\nwait", time: time);
        await Eventually.ShouldBeAsync(
            () => File.Exists(pids) && File.ReadAllLines(pids).Length == 2 && time.Waiting.Count > 0, "both processes run");
        time.Advance(LongTimeout);
        await run;
        _log.Errors.ShouldContain(line => line.Contains("did not exit within 00:05:00, so it was killed", StringComparison.Ordinal));
        foreach (var pid in await File.ReadAllLinesAsync(pids))
            await Eventually.ShouldBeAsync(() => !IsRunning(int.Parse(pid, CultureInfo.InvariantCulture)), $"process {pid} has exited");
    }

    [SkippableFact]
    public async Task A_script_with_endless_output_is_killed_and_its_log_lines_are_limited()
    {
        await RunAsync("yes flood", timeout: TimeSpan.FromSeconds(1));
        _log.Errors.ShouldContain(line => line.Contains("killed", StringComparison.Ordinal));
        _log.Infos.Count.ShouldBeLessThan(1000);
        _log.Infos.ShouldContain(line => line.Contains("lines omitted", StringComparison.Ordinal));
    }

    [SkippableFact]
    public async Task Background_processes_of_a_script_delay_nothing()
    {
        var pid = _shell.GetPath("pid");
        await RunAsync($"sleep 1000 &\necho $! > '{pid}'\necho left it");
        var background = Process.GetProcessById(int.Parse(await File.ReadAllTextAsync(pid), CultureInfo.InvariantCulture));
        background.HasExited.ShouldBeFalse("a background process is not killed");
        background.Kill();
        _log.Infos.ShouldContain(line => line.Contains("exited with code 0", StringComparison.Ordinal));
        _log.Infos.ShouldContain(line => line.Contains("left it", StringComparison.Ordinal));
    }

    [SkippableFact]
    public async Task A_script_that_was_deleted_later_is_logged()
    {
        SkipWithoutShell();
        var script = _shell.Script("true");
        File.Delete(script.Path);
        await new ScriptRunner("n1", "shop", LongTimeout, TimeProvider.System, _log).RunAsync(script, LeaderRole());
        _log.Errors.ShouldHaveSingleItem().ShouldContain($"{script.Path} cannot be run");
        _log.Errors[0].ShouldContain("It does not exist");
    }

    /// <summary>Linux refuses to execute a file that is open for writing (ETXTBSY).</summary>
    [SkippableFact]
    public async Task A_script_that_is_still_being_written_runs_once_it_is_closed()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "This error occurs only on Linux.");
        var script = _shell.Script("echo complete");
        Task run;
        await using (File.OpenWrite(script.Path))
        {
            run = new ScriptRunner("n1", "shop", LongTimeout, TimeProvider.System, _log).RunAsync(script, LeaderRole());
        }

        await run.InTime();
        _log.Infos.ShouldContain(line => line.Contains("on-leader: complete", StringComparison.Ordinal));
    }

    private static ScriptRole LeaderRole() => new(true, "n1", Fence.FromTerm(7));

    private static void SkipWithoutShell() => Skip.If(OperatingSystem.IsWindows(), "These scripts are for a POSIX shell.");

    private static bool IsRunning(int id)
    {
        try
        {
            using var process = Process.GetProcessById(id);
            return !process.HasExited;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    private Task RunAsync(string body, ScriptRole? role = null, TimeSpan? timeout = null, TimeProvider? time = null)
    {
        SkipWithoutShell();
        var nodeName = role?.Leader is { Length: > 0 } name ? name : "n1";
        return new ScriptRunner(nodeName, "shop", timeout ?? LongTimeout, time ?? TimeProvider.System, _log)
            .RunAsync(_shell.Script(body), role ?? LeaderRole()).InTime();
    }
}
