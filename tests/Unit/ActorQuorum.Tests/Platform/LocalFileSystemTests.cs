using System.Diagnostics;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Tests.Durability;
using Microsoft.Win32.SafeHandles;

namespace ActorQuorum.Tests.Platform;

/// <summary>Checks on a real disk the behavior that the other tests check on the simulated disk.</summary>
[Trait("Row", "RP-7")]
[Trait("Row", "RN-5")]
public sealed class LocalFileSystemTests : IDisposable
{
    private readonly string _home = Path.Combine(Path.GetTempPath(), "actorquorum-" + Guid.NewGuid().ToString("n"));
    private readonly LocalFileSystem _files = new();

    public LocalFileSystemTests() => _files.CreateDirectory(_home);

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public void A_file_can_be_appended_to_and_read_at_any_offset()
    {
        using IFile file = _files.Open(GetPath("a"), create: true);
        file.Append("hello "u8);
        file.Append("world"u8);
        file.Flush();

        byte[] read = new byte[8];
        file.Length.ShouldBe(11);
        file.Read(6, read).ShouldBe(5);
        read[..5].ShouldBe("world"u8.ToArray());
        using IFile again = _files.OpenRead(GetPath("a"));
        again.Length.ShouldBe(11);
    }

    [Fact]
    public void A_missing_file_is_only_created_on_request() =>
        Should.Throw<FileNotFoundException>(() => _files.Open(GetPath("a"), create: false));

    [Fact]
    public void Files_are_listed_renamed_and_deleted()
    {
        foreach (string name in new[] { "b", "a", "C" })
            _files.Open(GetPath(name), create: true).Dispose();
        _files.CreateDirectory(GetPath(Path.Combine("deep", "deeper")));

        _files.Rename(GetPath("b"), GetPath("a"));
        _files.Delete(GetPath("missing"));
        _files.FlushDirectory(_home);

        _files.List(_home).ShouldBe(["C", "a"]);
        _files.Delete(GetPath("C"));
        _files.List(_home).ShouldBe(["a"]);
        _files.GetFreeBytes(_home).ShouldBeGreaterThan(0);
    }

    [SkippableFact]
    public void A_missing_directory_cannot_be_flushed()
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows cannot flush directories.");
        Should.Throw<IOException>(() => _files.FlushDirectory(GetPath("missing"))).Message.ShouldContain(GetPath("missing"));
    }

    [SkippableFact]
    public void A_disk_full_error_includes_the_file_path()
    {
        Skip.IfNot(File.Exists("/dev/full"), "Only Linux has a device that is always full.");
        using IFile full = _files.Open("/dev/full", create: false);

        Should.Throw<DiskFullException>(() => full.Append(new byte[10])).Message.ShouldContain("/dev/full");
    }

    [SkippableFact]
    public void A_failed_flush_is_an_error()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "This test checks a Linux system call.");
        using IFile device = _files.Open("/dev/full", create: false);

        Should.Throw<IOException>(device.Flush).Message.ShouldContain("Flushing /dev/full failed");
    }

    [SkippableFact]
    public void A_failed_flush_of_a_directory_is_an_error()
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows cannot flush directories.");
        using var notOpen = new SafeFileHandle(int.MaxValue - 1, ownsHandle: false);

        Should.Throw<IOException>(() => PlatformCalls.FlushDirectory(notOpen, "log")).Message.ShouldContain("Flushing log failed");
    }

    [SkippableFact]
    public void A_file_system_that_cannot_flush_directories_is_accepted()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "Only Linux has /proc.");
        Should.NotThrow(() => _files.FlushDirectory("/proc"));
    }

    [Fact]
    public void A_lock_has_one_holder_in_a_process()
    {
        IDisposable? first = _files.TryLock(GetPath("lock"));
        first.ShouldNotBeNull();

        _files.TryLock(GetPath("lock")).ShouldBeNull();

        first.Dispose();
        using IDisposable? again = _files.TryLock(GetPath("lock"));
        again.ShouldNotBeNull();
    }

    [SkippableFact]
    public async Task A_lock_has_one_holder_among_all_processes()
    {
        Skip.IfNot(OperatingSystem.IsLinux() && HasTool("flock"), "This test requires the flock command.");
        using (_files.TryLock(GetPath("lock")))
            (await LockFromAnotherProcessAsync().WaitAsync(TimeSpan.FromSeconds(30))).ShouldBe(42);
        (await LockFromAnotherProcessAsync().WaitAsync(TimeSpan.FromSeconds(30))).ShouldBe(0);

        // The other process echoes a byte once it holds the lock. Without --no-fork, a child process would keep the lock after the
        // kill.
        using Process holder = Start("flock", "--no-fork", GetPath("lock"), "cat");
        await holder.StandardInput.WriteAsync('x');
        await holder.StandardInput.FlushAsync();
        (await holder.StandardOutput.BaseStream.ReadAsync(new byte[1]).AsTask().WaitAsync(TimeSpan.FromSeconds(30))).ShouldBe(1);
        _files.TryLock(GetPath("lock")).ShouldBeNull();
        holder.Kill();
        await holder.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(30));

        using IDisposable? taken = _files.TryLock(GetPath("lock"));
        taken.ShouldNotBeNull();

        async Task<int> LockFromAnotherProcessAsync()
        {
            using Process other = Start("flock", "--nonblock", "--conflict-exit-code", "42", GetPath("lock"), "true");
            await other.WaitForExitAsync();
            return other.ExitCode;
        }
    }

    [Fact]
    public void A_data_directory_in_use_is_refused_with_the_process_id()
    {
        using DataDirectory first = OpenHome();

        Should.Throw<DataDirectoryException>(OpenHome).Message.ShouldContain($"in use by another process (PID {Environment.ProcessId})");
    }

    [Fact]
    public void A_data_directory_and_its_log_are_read_back()
    {
        var model = new LogModel();
        ulong incarnation;
        using (DataDirectory home = OpenHome())
        {
            incarnation = home.Incarnation;
            using WriteAheadLog log = OpenLog(home, out _);
            var script = new GroupScript(1);
            for (int i = 0; i < 20; i++)
            {
                PersistRequest[] batch = [script.Next(3, commandBytes: 40, newTerm: i % 5 == 0)];
                log.Write(batch);
                model.Add(batch);
                log.Flush();
            }

            log.Close();
        }

        using DataDirectory again = OpenHome();
        again.Incarnation.ShouldBe(incarnation);
        using WriteAheadLog reopened = OpenLog(again, out RecoveredLog recovered);
        LogModel.Text(recovered).ShouldBe(model.After(model.Count));
        _files.List(again.LogDirectory).Count.ShouldBeGreaterThan(2);
        recovered.Notes.ShouldBeEmpty();
    }

    [Fact]
    public void Preallocated_zeros_left_by_a_killed_node_are_removed_without_a_warning()
    {
        using DataDirectory home = OpenHome();
        var script = new GroupScript(1);
        string segment = Path.Combine(home.LogDirectory, "0000000000000001.wal");
        using (WriteAheadLog log = OpenLog(home, out _))
        {
            log.Write([script.Next(1)]);
            log.Flush();
            long prepared = new FileInfo(segment).Length;
            log.Write([script.Next(1)]);
            log.Flush();

            new FileInfo(segment).Length.ShouldBe(prepared, "the second flush did not extend the file");
            prepared.ShouldBeGreaterThan(log.SizeBytes);
        }

        using WriteAheadLog next = OpenLog(home, out RecoveredLog recovered);
        recovered.Groups[1].Entries.Count.ShouldBe(2);
        recovered.Notes.ShouldBeEmpty();
        new FileInfo(segment).Length.ShouldBe(next.SizeBytes);
        next.Close();
        new FileInfo(segment).Length.ShouldBe(next.SizeBytes);
    }

    [Fact]
    public void An_incomplete_write_is_removed_and_the_log_accepts_new_records()
    {
        using DataDirectory home = OpenHome();
        var script = new GroupScript(1);
        using (WriteAheadLog log = OpenLog(home, out _))
        {
            log.Write([script.Next(2)]);
            log.Close();
        }

        string segment = Path.Combine(home.LogDirectory, "0000000000000001.wal");
        using (IFile tail = _files.Open(segment, create: false))
            tail.Append("a torn tail"u8);

        using (WriteAheadLog log = OpenLog(home, out RecoveredLog cut))
        {
            cut.Notes.ShouldHaveSingleItem().ShouldStartWith("Removed an incomplete write of 11 bytes at " + segment);
            cut.Groups[1].Entries.Count.ShouldBe(2);
            log.Write([script.Next(1)]);
            log.Close();
        }

        OpenLog(home, out RecoveredLog whole).Dispose();
        whole.Groups[1].Entries.Count.ShouldBe(3);
        whole.Notes.ShouldBeEmpty();
    }

    [Fact]
    public void Damage_below_the_mark_is_refused()
    {
        using DataDirectory home = OpenHome();
        using (WriteAheadLog log = OpenLog(home, out _))
        {
            log.Write([new GroupScript(1).Next(2)]);
            log.Close();
        }

        string segment = Path.Combine(home.LogDirectory, "0000000000000001.wal");
        byte[] bytes = File.ReadAllBytes(segment);
        bytes[110] ^= 1;
        File.WriteAllBytes(segment, bytes);

        Should.Throw<StorageDamagedException>(() => OpenLog(home, out _)).File.ShouldBe(segment);
    }

    private static bool HasTool(string name) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator).Any(folder => File.Exists(Path.Combine(folder, name)));

    private static Process Start(string command, params string[] arguments) =>
        Process.Start(new ProcessStartInfo(command, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!;

    private string GetPath(string name) => Path.Combine(_home, name);

    private DataDirectory OpenHome() => DataDirectory.Open(
        _files, GetPath("node"), 0xC1, new MemberId(0xA1), "n1", () => BitConverter.ToUInt64(Guid.NewGuid().ToByteArray()));

    private WriteAheadLog OpenLog(DataDirectory home, out RecoveredLog recovered) => WriteAheadLog.Open(
        _files, home.LogDirectory, LogFixture.Options with { Incarnation = home.Incarnation, SegmentSizeBytes = 1024 }, out recovered);
}
