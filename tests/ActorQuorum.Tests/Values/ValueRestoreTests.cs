using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.Tests.StateMachine;

namespace ActorQuorum.Tests.Values;

/// <summary>Starting from a snapshot, and installing the snapshot of a leader.</summary>
public sealed class ValueRestoreTests
{
    private const int Keys = 100;

    private readonly ValueRig _rig = new();

    public ValueRestoreTests() => _rig.Fill(Keys);

    [Fact]
    public void A_restart_neither_reads_nor_writes_a_value()
    {
        var digest = _rig.Digest;
        _rig.TakeSnapshot();
        var before = (_rig.Files.ReadBytes, _rig.Files.WrittenBytes);
        _rig.Restart();
        (_rig.Files.ReadBytes, _rig.Files.WrittenBytes).ShouldBe(before);
        _rig.Digest.ShouldBe(digest);
    }

    [Fact]
    public void A_missing_file_is_reported_and_its_number_is_not_used_again()
    {
        _rig.TakeSnapshot();
        var last = _rig.Disk.FilesUnder(ValueRig.ValueDirectory)[^1].Path;
        _rig.Disk.Delete(last);
        _rig.Disk.FlushDirectory(ValueRig.ValueDirectory);
        _rig.Restart();

        _rig.Notes.ShouldHaveSingleItem().ShouldContain(last);
        _rig.Values.Damaged.TakeSuspects().ShouldHaveSingleItem();
        _rig.Fill(1);
        _rig.Disk.FilesUnder(ValueRig.ValueDirectory).ShouldNotContain(file => file.Path == last);
        Should.Throw<ValueUnavailableException>(() => _rig.Get(ValueRig.Key(Keys - 1))).Problem.ShouldBe(ValueProblem.Damaged);
    }

    [Fact]
    public void A_start_on_a_full_disk_keeps_the_values_in_memory_until_there_is_room()
    {
        var digest = _rig.Digest;
        _rig.Disk.CapacityBytes = _rig.TakeSnapshot(hasReferences: false).SizeBytes + 10_000;
        _rig.Restart();
        (_rig.FileBytes, _rig.Values.New.SizeBytes, _rig.Digest).ShouldBe((10_000, 90_000, digest));

        _rig.Disk.CapacityBytes = long.MaxValue;
        _rig.Values.New.WriteAll();
        (_rig.FileBytes, _rig.Digest).ShouldBe((100_000, digest));
    }

    [Fact]
    public void An_install_writes_only_the_values_that_have_changed()
    {
        var (leader, before) = (CreateLeader(), _rig.Files.WrittenBytes);
        var restore = Read(leader);
        restore.Install();
        restore.Release();
        (_rig.Files.WrittenBytes - before, _rig.Files.ReadBytes).ShouldBe((10_000, 0));

        _rig.Reclaim();
        _rig.Digest.ShouldBe(leader.Digest);
    }

    [Fact]
    public void The_files_of_a_snapshot_are_not_reclaimed_before_it_is_installed()
    {
        var leader = CreateLeader();
        var restore = Read(leader);
        _rig.Reclaim().RetiredFiles.ShouldBe(0);
        restore.Install();
        _rig.Digest.ShouldBe(leader.Digest);
    }

    [Fact]
    public void An_install_on_a_full_disk_fails_and_its_files_are_reclaimed()
    {
        var digest = _rig.Digest;
        _rig.Disk.CapacityBytes = _rig.Disk.UsedBytes + 5000;
        var restore = _rig.Store.BeginRestore(_rig.Store.View);
        Should.Throw<DiskFullException>(() => restore.Read(StateStream.Of(CreateLeader().Store)));
        restore.Release();

        _rig.Disk.CapacityBytes = long.MaxValue;
        _rig.Reclaim();
        (_rig.FileBytes, _rig.Digest).ShouldBe((100_000, digest));
    }

    private static ValueRig CreateLeader()
    {
        var leader = new ValueRig();
        leader.Fill(Keys);
        leader.Fill(Keys, every: 10);
        leader.Compact();
        return leader;
    }

    private KeyValueRestore Read(ValueRig leader)
    {
        var restore = _rig.Store.BeginRestore(_rig.Store.View);
        restore.Read(StateStream.Of(leader.Store));
        return restore;
    }
}
