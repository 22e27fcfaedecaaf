using System.Runtime.InteropServices;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Tests.Platform;

public sealed class FreeSpaceTests
{
    [Fact]
    public void Blocks_are_not_counted_in_the_size_of_a_transfer() =>
        Parse(transferBytes: 1 << 20, blockBytes: 4096, availableBlocks: 700).AvailableBytes.ShouldBe(700 * 4096);

    [Fact]
    public void An_unlimited_file_system_does_not_overflow() =>
        Parse(transferBytes: 4096, blockBytes: 4096, availableBlocks: ulong.MaxValue).AvailableBytes.ShouldBe(long.MaxValue);

    [Fact]
    public void The_free_space_is_part_of_the_disk()
    {
        var drive = new DriveInfo(Path.GetTempPath());
        FreeSpace.MeasureDisk(Path.GetTempPath()).FreeBytes.ShouldBeInRange(1, drive.TotalSize);
    }

    [SkippableFact]
    public void A_missing_directory_is_an_error()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "This test checks a Linux system call.");
        var missing = Path.Combine(Path.GetTempPath(), Guid.NewGuid().ToString());
        Should.Throw<DriveNotFoundException>(() => FreeSpace.MeasureDisk(missing).FreeBytes);
    }

    /// <summary>Lays the numbers out as C does: f_bsize, f_frsize, f_blocks, f_bfree and f_bavail.</summary>
    private static FreeSpace.Status Parse(ulong transferBytes, ulong blockBytes, ulong availableBlocks)
    {
        ulong[] fields = [transferBytes, blockBytes, 1000, 800, availableBlocks, .. new ulong[27]];
        return MemoryMarshal.Read<FreeSpace.Status>(MemoryMarshal.AsBytes(fields.AsSpan()));
    }
}
