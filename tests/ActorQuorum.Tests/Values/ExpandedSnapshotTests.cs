using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Durability;
using ActorQuorum.Tests.StateMachine;

namespace ActorQuorum.Tests.Values;

/// <summary>A snapshot with references reads exactly like the file that contains its values.</summary>
public sealed class ExpandedSnapshotTests
{
    private readonly ValueRig _rig = new();

    [Theory]
    [InlineData(-1)]
    [InlineData(0)]
    [InlineData(1)]
    public void The_state_can_end_at_the_end_of_a_block(int extraBytes)
    {
        var probe = new ValueRig();
        probe.Fill(1, 100_000);
        var overheadBytes = StateStream.Of(probe.Store).Bytes.Length - 100_000;
        _rig.Fill(1, SnapshotFormat.BlockBytes - overheadBytes + extraBytes);

        var (file, expected) = Open();
        _rig.Snapshots.Newest!.References!.StateBytes.ShouldBe(SnapshotFormat.BlockBytes + extraBytes);
        Check(file, expected, 0, expected.Length + 1);
    }

    [Fact]
    public void Runs_without_references_can_end_anywhere()
    {
        // These keys move the length of their value across the end of a run.
        for (var length = ReferenceWriter.MaxRunBytes - 16; length <= ReferenceWriter.MaxRunBytes; length++)
            _rig.Put(ValueRig.Text($"{length}", length), ValueRig.Text($"{length}", 200));
        var (file, expected) = Open();
        Check(file, expected, 0, expected.Length);

        var digest = _rig.Digest;
        _rig.Restart();
        _rig.Digest.ShouldBe(digest);
    }

    [Fact]
    public void Reading_in_order_reads_each_value_once_and_a_short_way_back_is_free()
    {
        _rig.Fill(30, 100_000);
        var (file, expected) = Open();
        var before = _rig.Files.ReadBytes;
        for (var offset = 0; offset < expected.Length; offset += 65_001)
        {
            Check(file, expected, offset, 65_001);
            Check(file, expected, Math.Max(0, offset - 400_000), 100);
        }

        (_rig.Files.ReadBytes - before).ShouldBe(_rig.UsedBytes);
        foreach (var offset in new[] { 5, 2_500_000, 700_000, expected.Length - 1, expected.Length }) Check(file, expected, offset, 3000);
    }

    [Fact]
    public void Seeking_takes_bounded_steps()
    {
        _rig.Fill(30, 100_000);
        var (file, expected) = Open();
        for (var isThere = false; !isThere;)
        {
            var before = _rig.Files.ReadBytes;
            isThere = ((ExpandedSnapshot)file).Seek(2_500_000, budgetBytes: 300_000);
            (_rig.Files.ReadBytes - before).ShouldBeInRange(1, 700_000);
        }

        var arrivedAt = _rig.Files.ReadBytes;
        Check(file, expected, 2_500_000, 10);
        (_rig.Files.ReadBytes - arrivedAt).ShouldBeLessThan(400_000);
    }

    [Fact]
    public void A_damaged_value_is_not_returned_and_a_later_read_starts_again()
    {
        _rig.Fill(8, 100_000);
        var (file, expected) = Open();
        _rig.Damage(ValueRig.Key(6));
        Check(file, expected, 0, 1000);
        Should.Throw<ValueUnavailableException>(() => file.Read(1000, new byte[expected.Length])).Problem.ShouldBe(ValueProblem.Damaged);
        _rig.Values.Damaged.TakeSuspects().ShouldHaveSingleItem();

        _rig.Damage(ValueRig.Key(6));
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
        SnapshotRig.Write(plain, "plain/file", SnapshotRig.Head(_rig.Index), _rig.Store, SnapshotFormat.BlockBytes);
        var (file, expected) = (_rig.Snapshots.Open(_rig.TakeSnapshot()), plain.Bytes("plain/file"));
        file.ShouldBeOfType<ExpandedSnapshot>().Length.ShouldBe(expected.Length);
        return (file, expected);
    }
}
