using ActorQuorum.Platform.ReadScheduling;

namespace ActorQuorum.Tests.Platform;

public sealed class ReadSchedulerTests : IDisposable
{
    private const long LongSteps = 100 * ReadScheduler.ShortSteps;

    private readonly ManualTime _time = new();
    private readonly ManualResetEventSlim _release = new();
    private readonly ReadScheduler _lanes;

    public ReadSchedulerTests() => _lanes = new(_time, longSlots: 1);

    public void Dispose() => _release.Set();

    [Theory]
    [InlineData(1)]
    [InlineData(2 * ReadScheduler.ShortSteps)]
    public async Task A_read_does_not_wait_for_much_longer_ones(long steps)
    {
        var scans = Enumerable.Range(0, 4 * ReadScheduler.ShortSlots).Select(_ => BlockAsync()).ToList();

        (await RunAsync(steps, () => true).InTime()).ShouldBeTrue();

        scans.ShouldAllBe(scan => !scan.IsCompleted);
        _release.Set();
        await Task.WhenAll(scans).InTime();
    }

    [Fact]
    public async Task Only_long_reads_give_way_and_they_continue_when_the_way_is_free()
    {
        var lanes = new ReadScheduler(_time, longSlots: 1) { PauseMilliseconds = Timeout.Infinite };
        Thread? reader = null;
        bool Read(long steps)
        {
            Volatile.Write(ref reader, Thread.CurrentThread);
            ReadMeter.Spend(steps);
            return lanes.PauseMilliseconds != 0;
        }

        (await lanes.RunAsync(() => Read(ReadScheduler.ShortSteps), default).InTime()).ShouldBeTrue();
        reader = null;
        var scan = lanes.RunAsync(() => Read(LongSteps), default);
        SpinWait.SpinUntil(() => Volatile.Read(ref reader)?.ThreadState.HasFlag(ThreadState.WaitSleepJoin) == true || scan.IsCompleted);
        lanes.PauseMilliseconds = 0;

        (await scan.InTime()).ShouldBeFalse();
    }

    [Fact]
    public async Task A_client_waits_for_one_read_of_each_other_client()
    {
        var blocker = BlockAsync(announcedSteps: LongSteps);
        List<string> order = [];
        Task Queue(string client) => _lanes.RunAsync(
            () =>
            {
                order.Add(client);
                return true;
            },
            new(new Client(client), default) { Steps = LongSteps });
        Task[] reads = [Queue("a"), Queue("a"), Queue("a"), Queue("b"), Queue("b"), Queue("c")];

        _release.Set();
        await Task.WhenAll([blocker, .. reads]).InTime();

        order.ShouldBe(["a", "b", "c", "a", "b", "a"]);
    }

    [Fact]
    public async Task A_read_starts_again_only_if_the_larger_lane_is_full()
    {
        var starts = 0;
        bool Read()
        {
            Interlocked.Increment(ref starts);
            ReadMeter.Spend(LongSteps);
            return true;
        }

        await _lanes.RunAsync(Read, default).InTime();
        starts.ShouldBe(1);

        var blocker = BlockAsync(announcedSteps: LongSteps);
        var client = new Client("a");
        var repeated = _lanes.RunAsync(Read, new(client, default) { MaxWait = TimeSpan.FromSeconds(7) });
        await Eventually.ShouldBeAsync(() => _time.Waiting.Count == 1, "the read waits for its lane");
        _time.Advance(TimeSpan.FromSeconds(2));
        _release.Set();
        await Task.WhenAll(blocker, repeated).InTime();
        (starts, client.QueueTime).ShouldBe((3, TimeSpan.FromSeconds(2)));
    }

    [Fact]
    public async Task A_read_that_gives_up_leaves_no_slot_taken()
    {
        var blocker = BlockAsync(announcedSteps: LongSteps);
        using var caller = new CancellationTokenSource();
        var late = _lanes.RunAsync(() => true, new() { Steps = LongSteps, MaxWait = TimeSpan.FromSeconds(1) });
        var cancelled = _lanes.RunAsync(() => true, new(null, caller.Token) { Steps = LongSteps });

        _time.Advance(TimeSpan.FromSeconds(1));
        await caller.CancelAsync();
        _release.Set();

        await Assert.ThrowsAsync<TimeoutException>(() => late);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        await Task.WhenAll(blocker, RunAsync(LongSteps, () => true)).InTime();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(LongSteps)]
    public async Task A_running_read_ends_soon_after_its_caller(long expectedSteps)
    {
        using var caller = new CancellationTokenSource();
        var steps = 0L;
        var read = _lanes.RunAsync(
            () =>
            {
                ReadMeter.Expect(expectedSteps);
                caller.Cancel();
                for (; steps < LongSteps; steps++) ReadMeter.Spend();
                return true;
            },
            new(null, caller.Token) { Steps = LongSteps });

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => read);
        steps.ShouldBe(ReadScheduler.ShortSteps);
    }

    private Task<bool> BlockAsync(long announcedSteps = 0) => RunAsync(LongSteps, () => _release.Wait(Eventually.Deadline), announcedSteps);

    private Task<bool> RunAsync(long steps, Func<bool> then, long announcedSteps = 0) => _lanes.RunAsync(
        () =>
        {
            ReadMeter.Spend(steps);
            return then();
        },
        new() { Steps = announcedSteps });

    private sealed class Client(string name) : Requester
    {
        public override object? Connection => name;
    }
}
