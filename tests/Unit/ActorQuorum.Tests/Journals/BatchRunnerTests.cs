using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Journals.Fakes;

namespace ActorQuorum.Tests.Journals;

/// <summary>A projection commits a batch of events atomically, and adapts the size of its batches to failures.</summary>
[Trait("Kind", "gate")]
public sealed class BatchRunnerTests : VirtualTimeTests
{
    private readonly List<ProjectionProblem> _warnings = [];
    private Func<StoreTransaction, Task> _handle = _ => Task.CompletedTask;
    private bool _isInActor;
    private long _offset;

    private QuorumStore Store => field ??= Journal.Open("first");

    private BatchRunner Runner => field ??= new(
        new("p", Journal.Connect().Journal, Store, Tag: null, call => _handle(call.Writes.Put("written", "")))
        {
            BatchSize = 8, Failed = _warnings.Add, IsInActor = () => _isInActor,
        },
        SliceRange.All);

    [Fact]
    public void The_size_halves_after_a_failure_and_doubles_after_eight_commits() => Run(async () =>
    {
        _handle = _ => throw new IOException("the handler fails");
        (await Record.ExceptionAsync(() => TryRunAsync(events: 8))).ShouldBeOfType<IOException>();
        Runner.Size.ShouldBe(4);

        _handle = _ => Task.CompletedTask;
        for (var commits = 1; commits <= 16; commits++)
            (await TryRunAsync(events: commits % 2), Runner.Size).ShouldBe((true, commits < 8 ? 4 : 8), $"after {commits} commits");
    });

    [Fact]
    public void A_batch_that_exceeds_a_transaction_is_split_until_one_event_is_left() => Run(async () =>
    {
        _handle = async writes => Enumerable.Range(0, 200).ToList().ForEach(key => writes.Put($"{key}", ""));

        (await TryRunAsync(events: 8), Runner.Size).ShouldBe((false, 4));
        await TryRunAsync(events: 1).ShouldFailAsync();
        (await Store.GetAsync("written")).ShouldBeNull();
    });

    [Fact]
    public void A_handler_that_reads_its_own_write_gets_single_events_and_one_warning() => Run(async () =>
    {
        _handle = _ => Journal.Open("first").GetAsync("written");

        (await TryRunAsync(events: 2), Runner.Size, _warnings.Count).ShouldBe((false, 1, 0));
        (await TryRunAsync(events: 1), await TryRunAsync(events: 1), _warnings.Count).ShouldBe((true, true, 1));
    });

    [Fact]
    public void An_actor_that_reads_an_uncommitted_key_causes_only_a_warning() => Run(async () =>
    {
        var actorContext = ExecutionContext.Capture()!;
        _isInActor = true;
        _handle = _ =>
        {
            var reading = Task.CompletedTask;
            ExecutionContext.Run(actorContext, _ => reading = Store.GetAsync("written"), state: null);
            return reading;
        };

        (await TryRunAsync(events: 1), _warnings.Count).ShouldBe((true, 0));
        (await TryRunAsync(events: 2), _warnings.Count).ShouldBe((true, 1));
    });

    [Theory]
    [InlineData(1, true)]
    [InlineData(int.MaxValue, false)]
    public void A_false_condition_is_retried_once_even_if_the_handler_is_slow(int conflicts, bool commits) => Run(async () =>
    {
        _handle = writes =>
        {
            if (conflicts-- > 0) writes.WhenPresent("never");
            return PassAsync(7);
        };

        await TryRunAsync(events: 8).ShouldSucceedIfAsync(commits);
        Runner.Size.ShouldBe(commits ? 8 : 4);
    });

    [Fact]
    public void An_outage_does_not_shrink_the_batch() => Run(async () =>
    {
        _handle = async _ => Journal.Stopped.Add("first");

        (await GetErrorAsync(TryRunAsync(events: 8)), Runner.Size).ShouldBe((QuorumError.NoLeader, 8));
    });

    private async Task<bool> TryRunAsync(int events)
    {
        var offsets = await WorkerOffsets.ClaimAsync(Store, "offsets/", SliceRange.All, default);
        return await Runner.TryRunAsync([.. new FoundEvent[events]], isReplay: false, offsets, [JournalPosition.After(++_offset)], default);
    }
}
