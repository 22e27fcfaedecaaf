using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Tests.Platform;

public sealed class ThreadPoolSizerTests
{
    private static readonly TimeSpan s_tick = TimeSpan.FromMilliseconds(50);

    private readonly ManualTime _time = new();
    private readonly List<int> _workers = [];
    private readonly ThreadPoolSizer _sizer;
    private ThreadPoolUse _use;

    public ThreadPoolSizerTests()
    {
        _sizer = new(_time, () => _use, _workers.Add);
        Run(ticks: 20);
        _workers.ShouldBe([1]);
        _workers.Clear();
    }

    [Fact]
    public void Short_work_items_keep_the_single_worker()
    {
        Run(ticks: 100, isBusy: true, coreShare: 0.6);
        _workers.ShouldBeEmpty();
    }

    [Fact]
    public void Announced_long_work_gets_all_workers_at_once_and_for_a_second()
    {
        _sizer.ExpectLongWork();
        _workers.ShouldBe([Environment.ProcessorCount]);
        Run(ticks: 19);
        _workers.Count.ShouldBe(1);
        Run(ticks: 1);
        _workers.ShouldBe([Environment.ProcessorCount, 1]);
    }

    [Fact]
    public void A_blocked_worker_gets_all_workers_until_it_has_finished()
    {
        Run(ticks: 2, isBusy: true, itemsPerTick: 0);
        _workers.ShouldBe([Environment.ProcessorCount]);
        Run(ticks: 100, isBusy: true);
        _workers.Count.ShouldBe(1);
        Run(ticks: 1);
        _workers.ShouldBe([Environment.ProcessorCount, 1]);
    }

    [Fact]
    public void A_process_that_uses_most_of_a_core_keeps_all_workers()
    {
        Run(ticks: 100, coreShare: 0.8);
        _workers.ShouldBe([Environment.ProcessorCount]);
    }

    private void Run(int ticks, bool isBusy = false, int itemsPerTick = 10, double coreShare = 0)
    {
        for (var i = 0; i < ticks; i++)
        {
            _time.Advance(s_tick);
            _use = new(isBusy, _use.CompletedItems + itemsPerTick, _use.ProcessorTime + (s_tick * coreShare));
            _sizer.Tick();
        }
    }
}
