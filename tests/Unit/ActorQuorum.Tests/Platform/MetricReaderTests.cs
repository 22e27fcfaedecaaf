using System.Diagnostics.Metrics;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform.Metrics;

namespace ActorQuorum.Tests.Platform;

public sealed class MetricReaderTests : IDisposable
{
    private readonly object _scope = new();
    private readonly Meter _meter;
    private readonly MetricReader _reader;

    public MetricReaderTests()
    {
        _meter = RaftInstruments.CreateMeter("test", _scope, "n1");
        _reader = new MetricReader(_scope);
    }

    public void Dispose()
    {
        _reader.Dispose();
        _meter.Dispose();
    }

    [Fact]
    public void Counters_are_added_up_per_set_of_tags()
    {
        var counter = _meter.CreateCounter<long>("c", "{x}", "what");
        counter.Add(1, Tag("a", "1"));
        counter.Add(2, Tag("a", "2"));
        counter.Add(3, Tag("a", "1"));
        var family = _reader.Collect().Single();
        (family.Name, family.Unit, family.Description, family.Kind).ShouldBe(("c", "{x}", "what", MetricKind.Counter));
        family.Series.Select(series => (series.Tags[0].Value, series.Value)).ShouldBe([("1", 4), ("2", 2)]);
    }

    [Fact]
    public void Two_concurrent_readers_both_get_all_values()
    {
        using var firstIsDone = new ManualResetEventSlim();
        var second = new Thread(() => _reader.Collect());
        var calls = 0;
        long Observe()
        {
            switch (Interlocked.Increment(ref calls))
            {
                case 2:
                    // The second reader starts before the first one has finished.
                    second.Start();
                    SpinWait.SpinUntil(() => second.ThreadState.HasFlag(ThreadState.WaitSleepJoin), Eventually.Deadline);
                    break;
                case 3:
                    firstIsDone.Wait(Eventually.Deadline);
                    break;
            }

            return 1;
        }

        _meter.CreateObservableCounter("a", Observe);
        _meter.CreateObservableCounter("b", Observe);
        var families = _reader.Collect();
        firstIsDone.Set();
        second.Join();
        families.Sum(family => family.Series.Count).ShouldBe(2);
    }

    [Fact]
    public void An_observed_value_replaces_the_previous_one()
    {
        var observedValue = 5L;
        IEnumerable<Measurement<long>> peers = [new(1, Tag("peer", "n2")), new(2, Tag("peer", "n3"))];
        _meter.CreateObservableCounter("c", () => observedValue);
        _meter.CreateObservableGauge("g", () => peers);
        _reader.Collect();
        observedValue = 7;
        peers = [new(9, Tag("peer", "n3"))];
        var families = _reader.Collect();
        families.Select(family => (family.Name, family.Kind)).ShouldBe([("c", MetricKind.Counter), ("g", MetricKind.Gauge)]);
        families[0].Series.Single().Value.ShouldBe(7);
        families[1].Series.Single().ShouldSatisfyAllConditions(
            series => series.Value.ShouldBe(9), series => series.Tags.Single().Value.ShouldBe("n3"));
    }

    [Fact]
    public void A_value_is_counted_in_the_first_bucket_whose_upper_bound_includes_it()
    {
        var histogram = _meter.CreateHistogram<double>(
            "h", "s", "d", null, new InstrumentAdvice<double> { HistogramBucketBoundaries = [1, 2.5, 5] });
        foreach (var value in new[] { 0, 1, 1.1, 2.5, 5.1, 100 }) histogram.Record(value);
        var series = _reader.Collect().Single().Series.Single();
        series.Buckets.ShouldBe([2, 2, 0, 2]);
        (series.Count, series.Sum).ShouldBe((6, 109.7));
    }

    [Fact]
    public void Meters_of_other_nodes_in_the_same_process_are_ignored()
    {
        using var other = RaftInstruments.CreateMeter("test", new object(), "n2");
        other.CreateCounter<long>("theirs").Add(1);
        _meter.CreateCounter<long>("ours").Add(1);
        _reader.Collect().Select(family => family.Name).ShouldBe(["ours"]);
    }

    [Fact]
    public void A_disposed_meter_is_not_reported()
    {
        _meter.CreateCounter<long>("c").Add(1);
        _meter.Dispose();
        _reader.Collect().ShouldBeEmpty();
    }

    [Fact]
    public void The_number_of_different_tags_is_limited()
    {
        var counter = _meter.CreateCounter<long>("c");
        for (var i = 0; i < 2000; i++) counter.Add(1, Tag("a", i));
        var series = _reader.Collect().Single().Series;
        series.Count.ShouldBeLessThan(600);
        series.Sum(one => one.Value).ShouldBe(2000);
        series[^1].Tags.Single().Key.ShouldBe("overflow");
    }

    [Fact]
    public void Recording_allocates_nothing()
    {
        var counter = _meter.CreateCounter<long>("c");
        var histogram = _meter.CreateHistogram<double>(
            "h", "s", "d", null, new InstrumentAdvice<double> { HistogramBucketBoundaries = DurationBuckets.Seconds });
        var tag = Tag("method", "put");
        for (var i = 0; i < 1000; i++) RecordOnce(i);
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 1000; i++) RecordOnce(i);
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBe(0);

        void RecordOnce(int i)
        {
            counter.Add(1, tag, tag, tag);
            histogram.Record(i / 1000.0, tag);
            histogram.Record(i / 1000.0);
        }
    }

    [Fact]
    public void Concurrent_threads_lose_no_values()
    {
        var histogram = _meter.CreateHistogram<double>("h");
        Parallel.For(0, 4, thread =>
        {
            for (var i = 0; i < 10_000; i++) histogram.Record(1, Tag("thread", thread % 2));
        });
        _reader.Collect().Single().Series.Sum(series => series.Count).ShouldBe(40_000);
    }

    private static KeyValuePair<string, object?> Tag(string key, object value) => new(key, value);
}
