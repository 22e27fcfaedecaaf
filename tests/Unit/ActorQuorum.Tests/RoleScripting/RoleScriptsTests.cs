using System.Collections.Concurrent;
using ActorQuorum.RoleScripting;

namespace ActorQuorum.Tests.RoleScripting;

/// <summary>Tests which script is chosen for each role change. No process is started.</summary>
[Trait("Row", "QC-9")]
public sealed class RoleScriptsTests
{
    private readonly ConcurrentQueue<string> _started = [];
    private readonly ConcurrentQueue<TaskCompletionSource> _running = [];
    private readonly RecordingLogger _log = new();
    private readonly RoleScripts _scripts;
    private bool _hangs;
    private int _concurrency;
    private int _maxConcurrency;

    public RoleScriptsTests() => _scripts = new("n1", new("up", "/up"), new("down", "/down"), RunAsync, _log);

    [Fact]
    public async Task A_new_leader_runs_the_leader_script_and_a_former_leader_runs_the_follower_script()
    {
        await ReportAllAsync(Follower("n2", 1), Leader(2), Follower("n2", 3), Leader(4));
        _started.ShouldBe(["down n2 1", "up n1 2", "down n2 3", "up n1 4"]);
    }

    [Fact]
    public async Task A_follower_runs_nothing_when_its_leader_or_term_changes()
    {
        await ReportAllAsync(Follower("n2", 1), Follower("", 2), Follower("n3", 2), Follower("n3", 3));
        _started.ShouldBe(["down n2 1"]);
    }

    [Fact]
    public async Task A_repeated_report_of_a_leadership_runs_nothing()
    {
        await ReportAllAsync(Leader(2), Leader(2));
        _started.ShouldBe(["up n1 2"]);
    }

    [Fact]
    public async Task A_leader_runs_its_script_again_in_a_new_term()
    {
        await ReportAllAsync(Leader(2), Leader(3));
        _started.ShouldBe(["up n1 2", "up n1 3"]);
    }

    [Fact]
    public async Task A_higher_token_within_the_same_leadership_runs_no_script_but_is_used_at_shutdown()
    {
        await ReportAllAsync(Leader(2), Leader(3) with { InitialFence = Fence.FromTerm(2) });
        _started.ShouldBe(["up n1 2"]);
        await _scripts.StopAsync().InTime();
        _started.ShouldBe(["up n1 2", "down  3"]);
    }

    [Fact]
    public async Task A_leadership_that_restarted_during_a_script_gets_its_latest_token()
    {
        _hangs = true;
        _scripts.ReportRole(Leader(1));
        await WaitForStartsAsync(1);
        _scripts.ReportRole(Follower("n2", 2));
        _scripts.ReportRole(Leader(3));
        _scripts.ReportRole(Leader(4) with { InitialFence = Fence.FromTerm(3) });
        await FinishScriptAsync();
        await WaitForStartsAsync(2);
        await FinishScriptAsync();
        await _scripts.Idle.InTime();
        _started.ShouldBe(["up n1 1", "up n1 4"]);
        _log.Warnings.ShouldHaveSingleItem().ShouldContain("1 more times while a script was running");
    }

    [Fact]
    public async Task A_new_node_runs_nothing_until_it_knows_a_leader()
    {
        await ReportAllAsync(Follower("", 0), Follower("", 1));
        _started.ShouldBeEmpty();
        await ReportAllAsync(Follower("n3", 1));
        _started.ShouldBe(["down n3 1"]);
    }

    [Fact]
    public async Task A_former_leader_runs_its_script_before_the_next_leader_is_known()
    {
        await ReportAllAsync(Leader(2), Follower("", 2), Follower("n2", 3));
        _started.ShouldBe(["up n1 2", "down  2"]);
    }

    [Fact]
    public async Task Only_one_script_runs_at_a_time_and_outdated_changes_are_skipped()
    {
        _hangs = true;
        _scripts.ReportRole(Leader(1));
        await WaitForStartsAsync(1);
        foreach (var term in Enumerable.Range(2, 500))
        {
            _scripts.ReportRole(Follower("n2", term));
            _scripts.ReportRole(Leader(term));
        }

        _started.Count.ShouldBe(1, "the next script waits for the running one");
        await FinishScriptAsync();
        await WaitForStartsAsync(2);
        await FinishScriptAsync();
        await _scripts.Idle.InTime();
        _started.ShouldBe(["up n1 1", "up n1 501"]);
        _maxConcurrency.ShouldBe(1);
        _log.Warnings.ShouldHaveSingleItem().ShouldContain("999 more times while a script was running");
    }

    [Fact]
    public async Task A_leadership_that_began_and_ended_during_a_script_runs_nothing()
    {
        _hangs = true;
        _scripts.ReportRole(Follower("n2", 1));
        await WaitForStartsAsync(1);
        _scripts.ReportRole(Leader(2));
        _scripts.ReportRole(Follower("n2", 3));
        await FinishScriptAsync();
        await _scripts.Idle.InTime();
        _started.ShouldBe(["down n2 1"]);
    }

    [Fact]
    public async Task A_new_term_is_detected_even_if_changes_were_skipped()
    {
        _hangs = true;
        _scripts.ReportRole(Leader(1));
        await WaitForStartsAsync(1);
        _scripts.ReportRole(Follower("n2", 2));
        _scripts.ReportRole(Leader(3));
        _scripts.ReportRole(Follower("n2", 4));
        await FinishScriptAsync();
        await WaitForStartsAsync(2);
        _started.ShouldBe(["up n1 1", "down n2 4"]);
        await FinishScriptAsync();
        await _scripts.Idle.InTime();
    }

    [Fact]
    public async Task A_stopping_leader_runs_the_follower_script()
    {
        await ReportAllAsync(Leader(7));
        await _scripts.StopAsync().InTime();
        _started.ShouldBe(["up n1 7", "down  7"]);
    }

    [Fact]
    public async Task A_stopping_follower_runs_nothing()
    {
        await ReportAllAsync(Follower("n2", 7));
        await _scripts.StopAsync().InTime();
        _started.ShouldBe(["down n2 7"]);
    }

    [Fact]
    public async Task A_stopping_node_skips_waiting_changes_and_waits_for_the_running_script()
    {
        _hangs = true;
        _scripts.ReportRole(Follower("n2", 1));
        await WaitForStartsAsync(1);
        _scripts.ReportRole(Leader(2));
        var stopped = _scripts.StopAsync();
        stopped.IsCompleted.ShouldBeFalse();
        await FinishScriptAsync();
        await stopped.InTime();
        _started.ShouldBe(["down n2 1"]);
    }

    [Fact]
    public async Task After_a_stop_changes_are_ignored()
    {
        await _scripts.StopAsync().InTime();
        _scripts.ReportRole(Leader(3));
        await _scripts.StopAsync().InTime();
        _started.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_failed_script_does_not_prevent_later_ones()
    {
        var scripts = new RoleScripts("n1", new("up", "/up"), new("down", "/down"), (script, _, _) =>
        {
            _started.Enqueue(script.Name);
            throw new IOException("broken");
        }, _log);
        scripts.ReportRole(Leader(1));
        await scripts.Idle.InTime();
        scripts.ReportRole(Follower("n2", 2));
        await scripts.Idle.InTime();
        _started.ShouldBe(["up", "down"]);
        _log.Errors.Count.ShouldBe(2);
    }

    [Fact]
    public async Task Each_script_is_optional()
    {
        var scripts = new RoleScripts("n1", new("up", "/up"), null, RunAsync, _log);
        scripts.ReportRole(Leader(1));
        await scripts.Idle.InTime();
        scripts.ReportRole(Follower("n2", 2));
        await scripts.Idle.InTime();
        scripts.ReportRole(Leader(3));
        await scripts.Idle.InTime();
        _started.ShouldBe(["up n1 1", "up n1 3"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_leader_script_waits_two_election_timeouts_and_runs_only_if_the_leadership_lasts(bool isDeposed)
    {
        var time = new ManualTime();
        var scripts = new RoleScripts("n1", new("up", "/up"), new("down", "/down"), RunAsync, _log) { Time = time };
        scripts.ReportRole(Leader(1).InCluster(members: 3, electionTimeout: TimeSpan.FromSeconds(1)));
        await Eventually.ShouldBeAsync(() => time.Waiting.Contains(TimeSpan.FromSeconds(2)), "the start delay is running");

        if (isDeposed) scripts.ReportRole(Follower("n2", 2));
        time.Advance(TimeSpan.FromSeconds(2));

        await scripts.Idle.InTime();
        _started.ShouldBe([isDeposed ? "down n2 2" : "up n1 1"]);
    }

    private static ScriptRole Leader(int term) => new(true, "n1", Fence.FromTerm(term));

    private static ScriptRole Follower(string leader, int term) => new(false, leader, Fence.FromTerm(term));

    private async Task ReportAllAsync(params ScriptRole[] roles)
    {
        foreach (var role in roles)
        {
            _scripts.ReportRole(role);
            await _scripts.Idle.InTime();
        }
    }

    private async Task RunAsync(RoleScript script, ScriptRole role, CancellationToken leadership)
    {
        _maxConcurrency = Math.Max(_maxConcurrency, Interlocked.Increment(ref _concurrency));
        _started.Enqueue($"{script.Name} {role.Leader} {role.Fence.Number}");
        if (_hangs)
        {
            var end = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _running.Enqueue(end);
            await end.Task;
        }

        Interlocked.Decrement(ref _concurrency);
    }

    private Task WaitForStartsAsync(int count) => Eventually.ShouldBeAsync(() => _started.Count == count, $"{count} scripts have started");

    private async Task FinishScriptAsync()
    {
        await Eventually.ShouldBeAsync(() => !_running.IsEmpty, "a script runs");
        _running.TryDequeue(out var end).ShouldBeTrue();
        end!.SetResult();
    }
}
