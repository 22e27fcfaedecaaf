using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using Xunit.Abstractions;

namespace ActorQuorum.Tests.Journals.Slicing;

public sealed class SliceTests(ITestOutputHelper output)
{
    /// <summary>The expected slices come from sha256sum.</summary>
    [Theory]
    [InlineData("alice", 1, 175)]
    [InlineData("", 1, 910)]
    [InlineData("Zoë", 1, 794)]
    [InlineData("x", 64, 499)]
    [InlineData("x", 65, 596)]
    public void The_slice_of_an_id_never_changes(string text, int times, int slice) =>
        SliceRange.GetSlice(string.Concat(Enumerable.Repeat(text, times))).ShouldBe(slice);

    [Fact]
    public void Each_new_cluster_takes_an_even_share_and_no_slice_moves_between_old_ones()
    {
        var map = JournalMap.Create(new(1, "first", ""));
        for (var added = 1; added < JournalMap.MaxClusters; added++)
        {
            var before = map;
            map = map.Plan(new(added + 1, $"c{added}", ""), drainedCluster: null);
            while (map.NextMove is not null) map = map.SealNext(leavesData: true);

            var owners = Enumerable.Range(0, Slices.Count).Select(map.GetOwner).ToList();
            var counts = owners.CountBy(owner => owner).Select(pair => pair.Value).ToList();
            counts.Count.ShouldBe(added + 1);
            (counts.Max() - counts.Min()).ShouldBeLessThanOrEqualTo(1);
            owners.Where((owner, slice) => owner != before.GetOwner(slice)).ShouldAllBe(owner => owner == added);
        }

        Enumerable.Range(0, Slices.Count).Max(slice => map.GetOwnerHistory(slice).Count).ShouldBeLessThanOrEqualTo(7);
        JournalMap.Decode([], map.Encode()).Encode().ShouldBe(map.Encode());
    }

    [Fact]
    public void The_ranges_of_any_number_of_workers_have_each_slice_once()
    {
        foreach (var workers in new[] { 1, 2, 3, 7, 1000, 1024 })
        {
            Enumerable.Range(0, workers).Select(worker => SliceRange.ForWorker(worker, workers))
                .SelectMany(range => Enumerable.Range(range.First, range.Last - range.First + 1)).ShouldBe(Enumerable.Range(0, 1024));
        }
    }

    [Theory]
    [InlineData("-1")]
    [InlineData("0-1024:0:1")]
    [InlineData("5-4:0:1")]
    [InlineData("0-9:0:")]
    [InlineData("0-9:0:1,,2")]
    [InlineData("0-9:9999999999:1")]
    [InlineData("0-9:0:1:2")]
    [InlineData("99999999999999999999")]
    public void Other_text_is_no_position(string text) => JournalPosition.Parse(text).ShouldBeNull();

    [Theory]
    [Trait("Length", "long")]
    [InlineData(4)]
    [InlineData(16)]
    public async Task The_busiest_cluster_gets_little_more_than_an_even_share_of_the_bytes(int clusters)
    {
        var fixture = DiskJournalCluster.CreateClusters();
        for (var i = 1; i < clusters; i++) await fixture.AddAsync($"c{i}");
        fixture.CommandBytes.Clear();

        await fixture.Start().WriteAllAsync(Enumerable.Range(0, 100_000).Select(i => $"account-{i}"), number: 1);

        var share = fixture.CommandBytes.Values.Max() / fixture.CommandBytes.Values.Average();
        output.WriteLine($"{clusters} clusters: {share:0.000} times an even share");
        fixture.CommandBytes.Count.ShouldBe(clusters);
        share.ShouldBeLessThan(1.15);
    }

    [Fact]
    public async Task A_persist_is_one_request_to_one_cluster_also_for_an_id_with_events_in_another()
    {
        var fixture = DiskJournalCluster.CreateClusters();
        await fixture.Start().WriteAsync(FakeJournalClusters.LateId, 1);
        var map = await fixture.AddAsync("b");
        var process = fixture.Start();
        string[] ids = [FakeJournalClusters.LateId, FakeJournalClusters.FindId(map, "b"), FakeJournalClusters.FindId(map, "first")];
        foreach (var (id, cluster) in ids.Zip(["b", "b", "first"]))
        {
            var next = (await process.RecoverAsync(id)).Length + 1;
            fixture.Requests.Clear();

            await process.WriteAsync(id, next);
            await process.WriteAsync(id, next + 1);

            fixture.Requests.ShouldBe([new(cluster, 2)]);
        }
    }

    [Fact]
    public async Task A_journal_on_one_cluster_reads_no_map()
    {
        var fixture = DiskJournalCluster.CreateClusters();
        var process = fixture.Start();

        await process.WriteAsync("a", 1);
        (await process.RecoverAsync("a")).ShouldBe([1]);

        // The append, the head and the record.
        fixture.Requests["first"].ShouldBe(3);
    }
}
