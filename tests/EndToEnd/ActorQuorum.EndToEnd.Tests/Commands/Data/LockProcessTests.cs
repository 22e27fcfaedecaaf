using System.Globalization;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Data;

/// <summary>The processes that a command starts under <c>aq lock</c>.</summary>
public sealed class LockProcessTests(OneNode server) : IClassFixture<OneNode>, IDisposable
{
    // Prints its id. It outlasts each wait of a test, and does not keep aq's output open.
    private const string Worker = "sh -c 'echo worker $$; exec sleep 150 >/dev/null 2>&1'";
    private const string StubbornWorker = "sh -c 'trap \"\" TERM; echo worker $$; exec sleep 150 >/dev/null 2>&1'";

    // Closes the output first, so that a shell that wrongly survives cannot block the end of a test.
    private const string ReadLine = "exec >/dev/null 2>&1; read line";

    private readonly string _name = Guid.NewGuid().ToString("n");
    private int _worker;

    private bool IsWorkerRunning => Directory.Exists($"/proc/{_worker}");

    public void Dispose()
    {
        if (_worker > 0 && IsWorkerRunning) Signals.Send(_worker, Signals.Kill);
    }

    [Theory]
    [InlineData($"{Worker}; true", Signals.Terminate)]
    [InlineData($"(env -i setsid {Worker} &); {ReadLine}", Signals.Terminate)]
    [InlineData($"{Worker} & {ReadLine}", Signals.Kill)]
    [InlineData($"(setsid {StubbornWorker} &); {ReadLine}", Signals.Stop)]
    [Trait("Length", "long")]
    public async Task A_signal_to_aq_ends_all_descendants_before_the_next_holder_starts(string script, int signal)
    {
        await using var holder = await StartAsync(script, timeToLive: signal == Signals.Terminate ? "60s" : "8s");

        Signals.Send(holder.Id, signal);

        await NextHolderShouldBeAloneAsync();
        if (signal != Signals.Stop) return;
        Signals.Send(holder.Id, Signals.Continue);
        (await holder.WaitForExitAsync()).ShouldBe(1, holder.ToString());
        holder.Errors.ShouldStartWith($"aq: lost the lock {_name}: ");
    }

    [Fact]
    public async Task A_command_that_exits_leaves_no_background_process_to_the_next_holder()
    {
        await using var holder = await StartAsync($"{Worker} & read line; exit 3");

        holder.Type("");

        await NextHolderShouldBeAloneAsync();
        (await holder.WaitForExitAsync()).ShouldBe(3, holder.ToString());
    }

    [Theory]
    [InlineData("setsid")]
    [InlineData("nohup")]
    public async Task A_command_that_exits_can_leave_a_daemon_but_no_other_process(string detach)
    {
        // The tests themselves may run under nohup.
        await using var holder = CliProcess.StartProgram(
            "env", "--default-signal=HUP", "dotnet", CliProcess.Library, "lock", _name, "--endpoints", server.Cluster.Endpoints,
            "--ttl", "60s", "--", "sh", "-c", $"{detach} {Worker} & sleep 150 >/dev/null 2>&1 & echo $! >&2; read line");
        await FindWorkerAsync(holder);

        holder.Type("");

        (await holder.WaitForExitAsync()).ShouldBe(0, holder.ToString());
        (IsWorkerRunning, Directory.Exists($"/proc/{holder.Errors.Split('\n')[0]}")).ShouldBe((true, false));
        holder.Errors.ShouldContain("start them with setsid or nohup");
    }

    [Fact]
    public async Task The_command_ends_if_its_parent_is_killed()
    {
        await using var holder = await StartAsync($"{Worker} & {ReadLine}; kill -9 $PPID; wait");

        holder.Type("");

        await NextHolderShouldBeAloneAsync();
    }

    [Fact]
    public async Task A_deleted_key_ends_the_command_and_its_descendants()
    {
        await using var holder = await StartAsync($"{StubbornWorker} & {ReadLine}");

        await RunAsync("del", $"{_name}/", "--prefix");

        (await holder.WaitForExitAsync()).ShouldBe(1, holder.ToString());
        holder.Errors.ShouldStartWith($"aq: lost the lock {_name}: its key was deleted");
        IsWorkerRunning.ShouldBeFalse();
    }

    [Fact]
    public async Task An_election_ignores_data_keys_and_its_leader_notices_a_deleted_key()
    {
        await RunAsync("put", $"{_name}/1", "data");
        await using var observer = Start("elect", _name);
        await using var leader = Start("elect", _name, "first");
        await observer.WaitForOutputAsync("first");
        await leader.WaitForOutputAsync("first");
        observer.Output.ShouldNotContain("data");

        await RunAsync("del", leader.Output.Split('\n')[0]);

        (await leader.WaitForExitAsync()).ShouldBe(1, leader.ToString());
        leader.Errors.ShouldContain($"aq: lost the election {_name}: its key was deleted");
    }

    [SkippableFact]
    public async Task On_a_terminal_the_command_reads_input_and_Ctrl_C_ends_its_background_processes()
    {
        Skip.If(CliProcess.Find("script") is null, "The program script is not installed.");
        using var folder = new ScratchFolder();
        var job = folder.Write("job", $"trap 'exit 9' INT; read line </dev/tty; echo got $line; {Worker} | cat & read line");
        await using var terminal = CliProcess.StartProgram(
            "script", "-qec", $"exec dotnet '{CliProcess.Library}' lock {_name} --endpoints {server.Cluster.Endpoints} -- sh '{job}'",
            "/dev/null");
        terminal.Type("hello");
        await terminal.WaitForOutputAsync("got hello");
        await FindWorkerAsync(terminal);

        terminal.Press('\x03');

        (await terminal.WaitForExitAsync()).ShouldBe(9, terminal.ToString());
        IsWorkerRunning.ShouldBeFalse();
    }

    private CliProcess Start(string command, params IEnumerable<string> words) =>
        CliProcess.Start([command, "--endpoints", server.Cluster.Endpoints, .. words]);

    private async Task RunAsync(string command, params IEnumerable<string> words)
    {
        var process = await CliProcess.RunAsync(Start(command, words));
        process.ExitCode.ShouldBe(0, process.ToString());
    }

    private async Task<CliProcess> StartAsync(string script, string timeToLive = "60s")
    {
        var holder = Start("lock", _name, "--ttl", timeToLive, "--", "sh", "-c", script);
        await FindWorkerAsync(holder);
        return holder;
    }

    private async Task FindWorkerAsync(CliProcess process)
    {
        await process.WaitForOutputAsync("worker ");
        _worker = int.Parse(process.Output.Split("worker ")[1].Split('\n')[0], CultureInfo.InvariantCulture);
    }

    private Task NextHolderShouldBeAloneAsync() => RunAsync("lock", _name, "--", "test", "!", "-e", $"/proc/{_worker}");
}
