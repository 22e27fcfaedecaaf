using System.Text;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.Lsm;

/// <summary>All later requests wait while a lease ends, so its keys must be cheap to find.</summary>
[Trait("Kind", "gate")]
public sealed class LeaseScanTests
{
    private const long Lease = 5;
    private const long OtherLease = 6;
    private const int Keys = 2000;
    private const int Runs = 4;

    private readonly ValueFixture _fixture = IndexFixture.Create(memoryBytes: 50_000, segmentBytes: 64_000);

    public LeaseScanTests() => _fixture.Apply(LeaseRequests.Grant(Lease, 60));

    private LayerStack Layers => _fixture.Store.View.Index.AllLayers;

    [Fact]
    public void The_end_of_a_lease_reads_adjacent_keys_in_one_pass()
    {
        Fill(gap: 1);
        var passBytes = _fixture.CountReadBytes(() => Layers.ScanNewest(KeyRange.All).Count().ShouldBe(Keys));

        // The runs also list the keys of each lease.
        _fixture.CountReadBytes(() => _fixture.Apply(LeaseRequests.Revoke(Lease))).ShouldBeLessThan(3 * passBytes);

        _fixture.Store.View.Index.Live.ShouldBe(0);
    }

    [Fact]
    public void The_keys_between_those_of_a_lease_are_not_read()
    {
        Fill(gap: Keys);
        for (var i = 0; i < 40; i++) _fixture.Apply(StringCommands.Put($"a{i}", "v", Lease));
        _fixture.Flush();
        var nearBytes = _fixture.CountReadBytes(() => ListKeys().Count.ShouldBe(41));
        var passBytes = _fixture.CountReadBytes(() => Layers.ScanNewest(KeyRange.All).Count().ShouldBe(Keys + 40));

        _fixture.Apply(StringCommands.Put("z", "v", Lease));

        _fixture.CountReadBytes(() => ListKeys().Count.ShouldBe(42)).ShouldBeLessThan(nearBytes + (passBytes / 10));
    }

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(1, 90)]
    [InlineData(2, 50)]
    [InlineData(3, 10)]
    public void Keys_that_have_left_the_lease_are_not_listed(int seed, int leasedPercent)
    {
        var random = new Random(seed);
        SortedSet<string> expected = new(StringComparer.Ordinal);
        for (var run = 0; run < Runs; run++)
        {
            _fixture.Flush();
            _fixture.Apply(LeaseRequests.Grant(OtherLease, 60));
            for (var i = 0; i < Keys / Runs; i++)
            {
                var key = Key(random.Next(Keys / 2));
                var isLeased = random.Next(100) < leasedPercent;
                _fixture.Apply(StringCommands.Put(key, "v", isLeased ? Lease : OtherLease));
                if (isLeased) expected.Add(key);
                else expected.Remove(key);
            }

            ListKeys().ShouldBe(expected);
            _fixture.Apply(LeaseRequests.Revoke(OtherLease));
            ListKeys().ShouldBe(expected);
            if (run != 1) continue;
            _fixture.Apply(LeaseRequests.Revoke(Lease));
            _fixture.Apply(LeaseRequests.Grant(Lease, 60));
            expected.Clear();
        }
    }

    private static string Key(int number) => $"key{number:0000}";

    private List<string> ListKeys() => [.. Layers.ListLive(KeyRange.All, Lease).Select(version => Encoding.UTF8.GetString(version.Key))];

    private void Fill(int gap)
    {
        for (var run = 0; run < Runs; run++)
        {
            for (var i = run; i < Keys; i += Runs) _fixture.Apply(StringCommands.Put(Key(i), "v", i % gap == 0 ? Lease : 0));
            _fixture.Flush();
        }
    }
}
