using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Durability;

/// <summary>Verifies the simulated faults that the crash tests rely on.</summary>
public sealed class SimulatedDiskTests
{
    [Fact]
    public void Unflushed_bytes_are_lost_in_a_crash()
    {
        (SimulatedDisk disk, IFile file) = WithFile();
        file.Append(new byte[100]);
        file.Flush();
        file.Append(new byte[50]);
        disk.Bytes("d/f").Length.ShouldBe(150);

        disk.Crash(CrashMode.LoseUnsynced);

        disk.Bytes("d/f").Length.ShouldBe(100);
    }

    [Fact]
    public void Unflushed_file_names_are_lost_in_a_crash()
    {
        (SimulatedDisk disk, IFile file) = WithFile();
        file.Append([1]);
        file.Flush();
        disk.Open("d/new", create: true).Dispose();
        disk.Rename("d/f", "d/g");

        disk.Crash(CrashMode.LoseUnsynced);

        disk.List("d").ShouldBe(["f"]);
    }

    [Fact]
    public void A_rename_before_the_flush_of_the_file_can_leave_an_empty_file()
    {
        (SimulatedDisk disk, IFile file) = WithFile();
        file.Append([1, 2, 3]);
        file.Flush();
        using (IFile tempFile = disk.Open("d/f.tmp", create: true))
            tempFile.Append([4, 5, 6]);
        Should.Throw<SharingViolationException>(() => disk.Rename("d/f.tmp", "d/f"));
        file.Dispose();
        disk.Rename("d/f.tmp", "d/f");
        disk.FlushDirectory("d");

        disk.Crash(CrashMode.LoseUnsynced);

        disk.Bytes("d/f").ShouldBeEmpty();
    }

    [Fact]
    public void A_crash_of_the_process_loses_no_written_bytes()
    {
        (SimulatedDisk disk, IFile file) = WithFile();
        file.Append([1, 2, 3]);

        disk.Crash(CrashMode.ProcessOnly);
        disk.Bytes("d/f").Length.ShouldBe(3);
        Should.Throw<IOException>(() => file.Append([4]));

        disk.Crash(CrashMode.LoseUnsynced);
        disk.Bytes("d/f").ShouldBeEmpty();
    }

    [Fact]
    public void A_write_can_end_at_any_byte_and_lose_any_sector()
    {
        var lengths = new HashSet<int>();
        var holes = new HashSet<string>();
        for (ulong seed = 0; seed < 300; seed++)
        {
            foreach (CrashMode mode in new[] { CrashMode.Tear, CrashMode.Sectors })
            {
                (SimulatedDisk disk, IFile file) = WithFile(seed);
                file.Append(Enumerable.Repeat((byte)7, 600).ToArray());
                file.Flush();
                file.Append(Enumerable.Repeat((byte)7, 1500).ToArray());
                disk.Crash(mode);
                byte[] remaining = disk.Bytes("d/f");
                remaining.Length.ShouldBeInRange(600, 2100);
                remaining.Take(600).ShouldAllBe(value => value == 7);
                if (mode == CrashMode.Tear)
                    lengths.Add(remaining.Length);
                if (mode == CrashMode.Tear)
                    remaining.ShouldAllBe(value => value == 7);
                else if (remaining.Length == 2100)
                    holes.Add(string.Concat(new[] { 600, 1024, 1536, 2048 }.Select(at => remaining[at])));
            }
        }

        lengths.Count.ShouldBeGreaterThan(200);
        holes.Count.ShouldBe(16);
    }

    [Fact]
    public void The_bytes_of_a_failed_flush_are_lost_although_they_can_still_be_read()
    {
        (SimulatedDisk disk, IFile file) = WithFile();
        file.Append([1, 2]);
        disk.FailNextFlush();
        Should.Throw<IOException>(file.Flush);
        file.Append([3]);
        file.Flush();
        disk.Bytes("d/f").ShouldBe([1, 2, 3]);

        disk.Crash(CrashMode.LoseUnsynced);

        disk.Bytes("d/f").ShouldBe([0, 0, 3]);
    }

    [Fact]
    public void A_full_disk_keeps_the_bytes_that_fit()
    {
        var disk = new SimulatedDisk(1, capacityBytes: 100);
        disk.CreateDirectory("d");
        using IFile file = disk.Open("d/f", create: true);
        file.Append(new byte[60]);
        disk.GetFreeBytes("d").ShouldBe(40);

        Should.Throw<DiskFullException>(() => file.Append(new byte[41]));

        file.Length.ShouldBe(100);
    }

    [Fact]
    public void Writes_fail_after_a_given_number_of_bytes_or_steps()
    {
        (SimulatedDisk disk, IFile file) = WithFile();
        disk.FailWritesAfter(3);
        file.Append([1, 2]);
        Should.Throw<IOException>(() => file.Append([3, 4]));
        file.Length.ShouldBe(3);

        disk.LosePowerAfter(1);
        file.Flush();
        Should.Throw<IOException>(() => disk.Delete("d/f")).Message.ShouldContain("power");
        Should.Throw<IOException>(file.Flush);
    }

    [Fact]
    public void A_crash_releases_all_locks()
    {
        var disk = new SimulatedDisk(1);
        IDisposable? old = disk.TryLock("d/lock");
        disk.TryLock("d/lock").ShouldBeNull();
        disk.Crash(CrashMode.ProcessOnly);
        disk.TryLock("d/lock").ShouldNotBeNull();

        old!.Dispose();

        disk.TryLock("d/lock").ShouldBeNull();
    }

    [Fact]
    public void The_same_seed_gives_the_same_faults()
    {
        GetBytesAfterCrash(5).ShouldBe(GetBytesAfterCrash(5));
        Enumerable.Range(0, 20).Select(seed => Convert.ToHexString(GetBytesAfterCrash((ulong)seed)))
            .Distinct().Count().ShouldBeGreaterThan(10);

        static byte[] GetBytesAfterCrash(ulong seed)
        {
            (SimulatedDisk disk, IFile file) = WithFile(seed);
            file.Append(Enumerable.Repeat((byte)7, 5000).ToArray());
            disk.Crash(CrashMode.Sectors);
            return disk.Bytes("d/f");
        }
    }

    private static (SimulatedDisk Disk, IFile File) WithFile(ulong seed = 1)
    {
        var disk = new SimulatedDisk(seed);
        disk.CreateDirectory("d");
        IFile file = disk.Open("d/f", create: true);
        disk.FlushDirectory("d");
        return (disk, file);
    }
}
