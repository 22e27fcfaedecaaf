using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Values;

/// <summary>A snapshot with references reads exactly like the file that contains its values.</summary>
public sealed class ExpandedSnapshotTests
{
    private readonly ValueFixture _fixture = new();

    [Theory]
    [InlineData(-1)]
    [InlineData(0)]
    [InlineData(1)]
    public void The_state_can_end_at_the_end_of_a_block(int extraBytes)
    {
        var probe = new ValueFixture();
        probe.Fill(1, 100_000);
        var overheadBytes = StateStream.Of(probe.Store).Bytes.Length - 100_000;
        _fixture.Fill(1, SnapshotFormat.BlockBytes - overheadBytes + extraBytes);

        var (file, expected) = Open();
        _fixture.Snapshots.Newest!.References!.StateBytes.ShouldBe(SnapshotFormat.BlockBytes + extraBytes);
        Check(file, expected, 0, expected.Length + 1);
    }

    [Fact]
    public void Runs_without_references_can_end_anywhere()
    {
        // These keys move the length of their value across the end of a run.
        for (var length = ReferenceWriter.MaxRunBytes - 16; length <= ReferenceWriter.MaxRunBytes; length++)
            _fixture.Put(ValueFixture.Text($"{length}", length), ValueFixture.Text($"{length}", 200));
        var (file, expected) = Open();
        Check(file, expected, 0, expected.Length);

        var digest = _fixture.Digest;
        _fixture.Restart();
        _fixture.Digest.ShouldBe(digest);
    }

    [Fact]
    public void Cached_values_are_not_read_from_their_file()
    {
        var fixture = new ValueFixture(ValueFixture.Options with { CacheBytes = 4 << 20 });
        fixture.Fill(100);
        using var file = fixture.Snapshots.Open(fixture.TakeSnapshot());

        file.Read(0, new byte[file.Length]).ShouldBeGreaterThan(100 * 1000);

        fixture.Files.ReadBytes.ShouldBe(0);
    }

    [Fact]
    public void Reading_in_order_reads_each_value_once_and_a_short_way_back_is_free()
    {
        _fixture.Fill(30, 100_000);
        var (file, expected) = Open();
        var before = _fixture.Files.ReadBytes;
        for (var offset = 0; offset < expected.Length; offset += 65_001)
        {
            Check(file, expected, offset, 65_001);
            Check(file, expected, Math.Max(0, offset - 400_000), 100);
        }

        (_fixture.Files.ReadBytes - before).ShouldBe(_fixture.UsedBytes);
        foreach (var offset in new[] { 5, 2_500_000, 700_000, expected.Length - 1, expected.Length }) Check(file, expected, offset, 3000);
    }

    [Fact]
    public void Seeking_takes_bounded_steps()
    {
        _fixture.Fill(30, 100_000);
        var (file, expected) = Open();
        for (var isThere = false; !isThere;)
        {
            var before = _fixture.Files.ReadBytes;
            isThere = ((ExpandedSnapshot)file).Seek(2_500_000, budgetBytes: 300_000);
            (_fixture.Files.ReadBytes - before).ShouldBeInRange(1, 700_000);
        }

        var arrivedAt = _fixture.Files.ReadBytes;
        Check(file, expected, 2_500_000, 10);
        (_fixture.Files.ReadBytes - arrivedAt).ShouldBeLessThan(400_000);
    }

    [Fact]
    public void A_damaged_value_is_not_returned_and_a_later_read_starts_again()
    {
        _fixture.Fill(8, 100_000);
        var (file, expected) = Open();
        _fixture.Damage(ValueFixture.Key(6));
        Check(file, expected, 0, 1000);
        Should.Throw<ValueUnavailableException>(() => file.Read(1000, new byte[expected.Length])).Problem.ShouldBe(ValueProblem.Corrupt);
        _fixture.Values.RepairQueue.TakeSuspects().ShouldHaveSingleItem();

        _fixture.Damage(ValueFixture.Key(6));
        Check(file, expected, 1000, expected.Length);
    }

    private static void Check(IFile file, byte[] expected, int offset, int length)
    {
        var bytes = new byte[length];
        var wanted = expected.AsSpan(offset, Math.Min(length, expected.Length - offset));
        bytes.AsSpan(0, file.Read(offset, bytes)).SequenceEqual(wanted).ShouldBeTrue($"{length} bytes at {offset}");
    }

    private (IFile File, byte[] Expected) Open()
    {
        var plain = new SimulatedDisk(1);
        SnapshotFixture.Write(plain, "plain/file", SnapshotFixture.Head(_fixture.Index), _fixture.Store, SnapshotFormat.BlockBytes);
        var (file, expected) = (_fixture.Snapshots.Open(_fixture.TakeSnapshot()), plain.Bytes("plain/file"));
        file.ShouldBeOfType<ExpandedSnapshot>().Length.ShouldBe(expected.Length);
        return (file, expected);
    }
}
