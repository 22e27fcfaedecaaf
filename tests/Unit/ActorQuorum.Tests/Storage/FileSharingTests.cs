using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Durability;

/// <summary>Windows allows one writer for each file. The simulated disk has the same rule.</summary>
public sealed class FileSharingTests
{
    private readonly SimulatedDisk _disk = new(1);

    [Fact]
    public void A_file_has_one_writer_and_any_number_of_readers()
    {
        _disk.CreateDirectory("d");
        using IFile writer = _disk.Open("d/f", create: true);
        using IFile reader = _disk.OpenRead("d/f");

        Should.Throw<IOException>(() => _disk.Open("d/f", create: false)).Message.ShouldContain("already open for writing");
        Should.Throw<UnauthorizedAccessException>(() => reader.Append([1]));
        writer.Dispose();
        Should.NotThrow(() => _disk.Open("d/f", create: false).Dispose());
    }

    [Fact]
    public void A_snapshot_can_have_several_readers()
    {
        var snapshots = new SnapshotFiles(_disk, SnapshotFixture.Directory, SnapshotFixture.ClusterId);
        SnapshotFile snapshot = SnapshotFixture.Take(snapshots, SnapshotFixture.Head(5), SnapshotFixture.Store(5));

        using IFile first = snapshots.Open(snapshot);
        using IFile second = snapshots.Open(snapshot);

        (first.Length, second.Length).ShouldBe((snapshot.SizeBytes, snapshot.SizeBytes));
    }
}
