using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Tests.Values;

/// <summary>Starting from a snapshot, and installing the snapshot of a leader.</summary>
public sealed class ValueRestoreTests
{
    private const int Keys = 100;

    private readonly ValueFixture _fixture = new();

    public ValueRestoreTests() => _fixture.Fill(Keys);

    [Fact]
    public void A_restart_neither_reads_nor_writes_a_value()
    {
        var digest = _fixture.Digest;
        _fixture.TakeSnapshot();
        var before = (_fixture.Files.ReadBytes, _fixture.Files.WrittenBytes);
        _fixture.Restart();
        (_fixture.Files.ReadBytes, _fixture.Files.WrittenBytes).ShouldBe(before);
        _fixture.Digest.ShouldBe(digest);
    }

    [Fact]
    public void A_missing_file_is_reported_and_its_number_is_not_used_again()
    {
        _fixture.TakeSnapshot();
        var last = _fixture.Disk.FilesUnder(ValueFixture.ValueDirectory)[^1].Path;
        _fixture.Disk.Delete(last);
        _fixture.Disk.FlushDirectory(ValueFixture.ValueDirectory);
        _fixture.Restart();

        _fixture.Notes.ShouldHaveSingleItem().ShouldContain(last);
        _fixture.Values.RepairQueue.TakeSuspects().ShouldHaveSingleItem();
        _fixture.Fill(1);
        _fixture.Disk.FilesUnder(ValueFixture.ValueDirectory).ShouldNotContain(file => file.Path == last);
        Should.Throw<ValueUnavailableException>(() => _fixture.Get(ValueFixture.Key(Keys - 1))).Problem.ShouldBe(ValueProblem.Corrupt);
    }

    [Fact]
    public void A_start_on_a_full_disk_keeps_the_values_in_memory_until_there_is_room()
    {
        var digest = _fixture.Digest;
        _fixture.Disk.CapacityBytes = _fixture.TakeSnapshot(hasReferences: false).SizeBytes + 10_000;
        _fixture.Restart();
        (_fixture.FileBytes, _fixture.Values.WriteBuffer.SizeBytes, _fixture.Digest).ShouldBe((10_000, 90_000, digest));

        _fixture.Disk.CapacityBytes = long.MaxValue;
        _fixture.Values.WriteBuffer.WriteAll();
        (_fixture.FileBytes, _fixture.Digest).ShouldBe((100_000, digest));
    }

    [Fact]
    public void An_install_writes_only_the_values_that_have_changed()
    {
        var (leader, before) = (CreateLeader(), _fixture.Files.WrittenBytes);
        var restore = Read(leader);
        restore.Install();
        restore.Release();
        (_fixture.Files.WrittenBytes - before, _fixture.Files.ReadBytes).ShouldBe((10_000, 0));

        _fixture.Reclaim();
        _fixture.Digest.ShouldBe(leader.Digest);
    }

    [Fact]
    public void The_files_of_a_snapshot_are_not_reclaimed_before_it_is_installed()
    {
        var leader = CreateLeader();
        var restore = Read(leader);
        _fixture.Reclaim().RetiredFiles.ShouldBe(0);
        restore.Install();
        _fixture.Digest.ShouldBe(leader.Digest);
    }

    [Fact]
    public void An_install_on_a_full_disk_fails_and_its_files_are_reclaimed()
    {
        var digest = _fixture.Digest;
        _fixture.Disk.CapacityBytes = _fixture.Disk.UsedBytes + 5000;
        var restore = _fixture.Store.BeginRestore(_fixture.Store.View);
        Should.Throw<DiskFullException>(() => restore.Read(StateStream.Of(CreateLeader().Store)));
        restore.Release();

        _fixture.Disk.CapacityBytes = long.MaxValue;
        _fixture.Reclaim();
        (_fixture.FileBytes, _fixture.Digest).ShouldBe((100_000, digest));
    }

    private static ValueFixture CreateLeader()
    {
        var leader = new ValueFixture();
        leader.Fill(Keys);
        leader.Fill(Keys, every: 10);
        leader.Compact();
        return leader;
    }

    private KeyValueRestore Read(ValueFixture leader)
    {
        var restore = _fixture.Store.BeginRestore(_fixture.Store.View);
        restore.Read(StateStream.Of(leader.Store));
        return restore;
    }
}
