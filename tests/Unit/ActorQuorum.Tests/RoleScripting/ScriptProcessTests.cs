using System.Diagnostics;
using System.Globalization;
using ActorQuorum.RoleScripting;

namespace ActorQuorum.Tests.RoleScripting;

/// <summary>Tests that the work of an on-leader script ends with the leadership.</summary>
public sealed class ScriptProcessTests : IDisposable
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(5);
    private readonly ScriptDirectory _shell = new();
    private readonly RecordingLogger _log = new();
    private readonly ManualTime _time = new();
    private readonly List<int> _workers = [];

    public void Dispose()
    {
        foreach (var id in _workers.Where(IsRunning))
        {
            using var worker = Process.GetProcessById(id);
            worker.Kill();
        }

        _shell.Dispose();
    }

    [SkippableTheory]
    [InlineData("deposed")]
    [InlineData("stopped")]
    [InlineData("late")]
    public async Task A_running_script_ends_with_all_its_descendants(string how)
    {
        var scripts = Start($"(setsid {Worker("orphan")} &)\nenv -i {Worker("child")}");
        int[] workers = [await FindAsync("orphan"), await FindAsync("child")];
        await Eventually.ShouldBeAsync(() => _time.Waiting.Count > 0, "the timeout runs");

        if (how == "deposed") scripts.ReportRole(new(false, "n2", Fence.FromTerm(2)));
        else if (how == "stopped") _ = scripts.StopAsync();
        else _time.Advance(s_timeout);

        await scripts.Idle.InTime();
        workers.ShouldAllBe(id => !IsRunning(id));
    }

    [SkippableFact]
    public async Task Background_processes_end_with_the_leadership_but_daemons_do_not()
    {
        var scripts = Start($"{Worker("background")} &\nsetsid {Worker("daemon")} &");
        var (background, daemon) = (await FindAsync("background"), await FindAsync("daemon"));
        await scripts.Idle.InTime();
        IsRunning(background).ShouldBeTrue();

        scripts.ReportRole(new(false, "n2", Fence.FromTerm(2)));

        await scripts.Idle.InTime();
        (IsRunning(background), IsRunning(daemon)).ShouldBe((false, true));
    }

    private static bool IsRunning(int id)
    {
        try
        {
            return !File.ReadAllText($"/proc/{id}/stat").Contains(") Z", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Returns a command that ignores SIGTERM, and writes its id to a file.</summary>
    private string Worker(string name) => $"sh -c 'trap \"\" TERM; echo $$ > \"{_shell.GetPath(name)}\"; exec sleep 100'";

    private RoleScripts Start(string onLeader)
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "Only Linux lists the descendants of a script.");
        var scripts = RoleScripts.Create(new() { OnLeader = _shell.Script(onLeader).Path, Timeout = s_timeout }, "n1", "shop", _time, _log);
        scripts.ReportRole(new(true, "n1", Fence.FromTerm(1)));
        return scripts;
    }

    private async Task<int> FindAsync(string name)
    {
        var path = _shell.GetPath(name);
        await Eventually.ShouldBeAsync(() => File.Exists(path) && File.ReadAllText(path).EndsWith('\n'), $"the {name} runs");
        _workers.Add(int.Parse(await File.ReadAllTextAsync(path), CultureInfo.InvariantCulture));
        return _workers[^1];
    }
}
