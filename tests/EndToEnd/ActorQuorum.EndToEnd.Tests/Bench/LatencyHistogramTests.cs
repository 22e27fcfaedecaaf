using ActorQuorum.Cli.Bench;
using FsCheck;
using FsCheck.Fluent;

namespace ActorQuorum.EndToEnd.Tests.Bench;

public sealed class LatencyHistogramTests
{
    private static readonly Gen<long[]> Latencies = Gen.OneOf(
        Gen.Choose(0, 200).Select(value => (long)value), Gen.Choose(0, int.MaxValue).Select(value => (long)value))
        .NonEmptyListOf().Select(list => list.ToArray());

    [Fact]
    public void A_percentile_is_at_most_two_percent_off() => Check.QuickThrowOnFailure(Prop.ForAll(
        Latencies.ToArbitrary(), Gen.Elements(0.5, 0.9, 0.99, 1.0).ToArbitrary(), (latencies, share) =>
        {
            var histogram = CreateHistogram(latencies);
            var expected = latencies.Order().ElementAt((int)Math.Ceiling(share * latencies.Length) - 1);
            var actual = histogram.Percentile(share);
            return actual >= expected && actual <= expected + (expected / 50);
        }));

    [Fact]
    public void Two_histograms_can_be_added() => Check.QuickThrowOnFailure(Prop.ForAll(
        Latencies.Two().ToArbitrary(), both =>
        {
            var sum = CreateHistogram(both.Item1);
            sum.Add(CreateHistogram(both.Item2));
            var whole = CreateHistogram([.. both.Item1, .. both.Item2]);
            return sum.Count == whole.Count && sum.MaxMicroseconds == whole.MaxMicroseconds && sum.Percentile(0.9) == whole.Percentile(0.9);
        }));

    [Fact]
    public void An_empty_histogram_returns_zero() => new LatencyHistogram().Percentile(0.99).ShouldBe(0);

    [Fact]
    public void Recording_allocates_no_memory()
    {
        var histogram = new LatencyHistogram();
        histogram.Record(1);
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 10_000; i++) histogram.Record(i * 37);
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBe(0);
    }

    private static LatencyHistogram CreateHistogram(long[] latencies)
    {
        var histogram = new LatencyHistogram();
        foreach (var latency in latencies) histogram.Record(latency);
        return histogram;
    }
}
