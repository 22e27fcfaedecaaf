using ActorQuorum.Configuration;
using ActorQuorum.Node;
using ActorQuorum.Node.Backups;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.Tests.ActorSystems;

namespace ActorQuorum.Tests.Node;

public sealed class BackupTests : IAsyncLifetime, IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("actorquorum-backups-");
    private readonly RecordingLoggers _log = new();
    private readonly ManualTime _time = new();
    private readonly List<AutomaticBackups> _started = [];
    private QuorumNode _node = null!;
    private long _freeBytes = 1L << 40;
    private bool _isDamaged;

    private string Folder => Path.Combine(_root.FullName, "backups");

    private string[] Files => Directory.Exists(Folder) ? [.. Directory.GetFiles(Folder).Order(StringComparer.Ordinal)] : [];

    private NodeProblem? Problem => ((IServedNode)_node).View!.Problems.Find(ProblemKind.BackupOverdue);

    public async Task InitializeAsync()
    {
        _node = await QuorumNode.StartAsync(NodeOptions.Local(Path.Combine(_root.FullName, "data")));
        await _node.Store.PutAsync("key", new string('v', 5000)).InTime();
    }

    public async Task DisposeAsync()
    {
        foreach (var backups in _started) await backups.StopAsync();
        await _node.DisposeAsync();
        _root.Delete(recursive: true);
    }

    public void Dispose() => _log.Dispose();

    [Fact]
    public async Task The_newest_backups_stay_and_other_files_are_left_alone()
    {
        var backups = Start();
        await NextBackupAsync(backups);
        var first = Files.ShouldHaveSingleItem();
        string[] others = [first.Replace("_n1_", "_n2_", StringComparison.Ordinal), Path.Combine(Folder, "notes.snap")];
        foreach (var other in others) File.Copy(first, other);

        for (var i = 0; i < 3; i++) await NextBackupAsync(backups);

        Files.Except(others).Count().ShouldBe(2);
        Files.ShouldNotContain(first);
        others.ShouldBeSubsetOf(Files);
    }

    [Fact]
    public async Task A_restart_continues_the_schedule()
    {
        var backups = Start();
        await NextBackupAsync(backups);
        await backups.StopAsync();
        _time.Advance(TimeSpan.FromMinutes(20));

        var restarted = Start();
        await Eventually.ShouldBeAsync(() => restarted.Age is not null, "the folder is read");

        restarted.Age!.Value.TotalMinutes.ShouldBeInRange(20, 21);
    }

    [Theory]
    [InlineData(true, "checksum")]
    [InlineData(false, "must stay free for the data on the same disk")]
    public async Task A_backup_that_fails_replaces_none_and_is_a_problem_until_one_succeeds(bool isDamaged, string reason)
    {
        var backups = Start(keep: 1);
        await NextBackupAsync(backups);
        var good = Files.ShouldHaveSingleItem();

        _isDamaged = isDamaged;
        if (!isDamaged) _freeBytes = 100 << 20;
        _time.Advance(TimeSpan.FromHours(1));
        await TickUntilAsync(() => Problem is not null && backups.FailureCount > 0);
        Problem!.Description.ShouldContain(reason);
        Files.Where(file => file.EndsWith(".snap", StringComparison.Ordinal)).ShouldBe([good]);

        (_isDamaged, _freeBytes) = (false, 1L << 40);
        await TickUntilAsync(() => Problem is null);
        Files.ShouldHaveSingleItem().ShouldNotBe(good);
    }

    [Fact]
    public async Task The_backups_of_a_cluster_that_lost_its_data_do_not_push_out_the_earlier_ones()
    {
        var backups = Start(keep: 1);
        await NextBackupAsync(backups);
        var full = Files[0].Replace("Z_2_", "Z_900_", StringComparison.Ordinal);
        File.Move(Files[0], full);

        for (var i = 0; i < 2; i++) await NextBackupAsync(backups);

        Files.Length.ShouldBe(2);
        Files.ShouldContain(full);
    }

    [Fact]
    public async Task The_last_backup_of_an_earlier_data_directory_stays_at_any_revision()
    {
        var folder = new BackupFolder(Folder, "local", "n1");
        Directory.CreateDirectory(Folder);
        (long Revision, ulong Incarnation)[] taken = [(5, 1), (6, 1), (1, 2), (7, 2), (8, 2), (9, 2)];
        foreach (var (revision, incarnation) in taken)
        {
            await File.WriteAllTextAsync(folder.Name(_time.GetUtcNow(), revision, incarnation).Path, "");
            folder.Prune(keep: 2, revision, incarnation);
        }

        folder.List().Select(backup => backup.Revision).ShouldBe([6, 8, 9], ignoreOrder: true);
    }

    [Fact]
    public async Task A_backup_that_cannot_be_deleted_keeps_no_other_from_going()
    {
        var folder = new BackupFolder(Folder, "local", "n1")
        {
            DeleteFile = path => File.Delete(path.Contains("Z_2_", StringComparison.Ordinal) ? throw new IOException("held") : path),
        };
        Directory.CreateDirectory(Folder);
        for (var revision = 1; revision <= 3; revision++)
            await File.WriteAllTextAsync(folder.Name(_time.GetUtcNow(), revision, 1).Path, "");

        folder.Prune(keep: 1, revision: 3, incarnation: 1).ShouldBe(["held"]);

        folder.List().Select(backup => backup.Revision).ShouldBe([2, 3], ignoreOrder: true);
    }

    [Fact]
    public async Task Backups_that_are_gone_are_a_problem_until_one_returns()
    {
        await NextBackupAsync(Start());
        var backup = Files.ShouldHaveSingleItem();
        var elsewhere = Path.Combine(_root.FullName, "moved");

        File.Move(backup, elsewhere);
        await TickUntilAsync(() => Problem is not null);

        Problem!.Description.ShouldContain("are gone");
        File.Move(elsewhere, backup);
        await TickUntilAsync(() => Problem is null);
    }

    [Fact]
    public async Task A_restart_replaces_a_damaged_backup()
    {
        var backups = Start(keep: 1);
        await NextBackupAsync(backups);
        await backups.StopAsync();
        await File.WriteAllTextAsync(Files[0], "");

        var restarted = Start(keep: 1);
        await Eventually.ShouldBeAsync(() => restarted.FailureCount > 0, "the damage is found");
        await NextBackupAsync(restarted);

        BackupWriter.Verify(Files.ShouldHaveSingleItem()).ShouldBe(2);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_restart_calls_a_command_that_has_failed_again()
    {
        // The running program rejects a backup as its argument.
        var backups = Start(command: Environment.ProcessPath);
        await TickUntilAsync(() => backups.FailureCount > 0);
        await backups.StopAsync();

        var restarted = Start(command: Environment.ProcessPath);
        await TickUntilAsync(() => restarted.FailureCount > 0);

        Files.Count(file => file.EndsWith(".snap", StringComparison.Ordinal)).ShouldBe(1);
    }

    [Fact]
    public void A_directory_inside_the_data_is_refused()
    {
        var options = NodeOptions.Local("data");
        options = options with { Backup = new() { Directory = Path.Combine(options.DataDirectory, "backups") } };

        Should.Throw<IOException>(() => AutomaticBackups.Check(options)).Message.ShouldContain("inside the data directory");
    }

    private AutomaticBackups Start(int keep = 2, string? command = null)
    {
        var options = NodeOptions.Local(Path.Combine(_root.FullName, "data")) with
        {
            Backup = new() { Directory = Folder, Period = TimeSpan.FromHours(1), Keep = keep, Command = command },
        };
        var backups = new AutomaticBackups(options with { Name = "n1" }, _ => Volatile.Read(ref _freeBytes), _time, _log);
        backups.Start(ExportAsync, () => _node.Replica);
        _started.Add(backups);
        return backups;
    }

    private async Task<SnapshotExport> ExportAsync(CancellationToken cancellationToken)
    {
        var export = await ((IServedNode)_node).ExportAsync(cancellationToken);
        return _isDamaged ? new(export.Snapshot, new DamagedFile(export), _ => export.Dispose()) : export;
    }

    private async Task NextBackupAsync(AutomaticBackups backups)
    {
        int CountDone() => _log.Infos.Count(line => line.StartsWith("backup all data: done", StringComparison.Ordinal));
        var before = CountDone();
        if (backups.Age is not null) _time.Advance(TimeSpan.FromHours(1));
        await TickUntilAsync(() => CountDone() > before && backups.Age < TimeSpan.FromHours(1));
    }

    /// <summary>Moves the clock only while the backups wait for it, so a slow machine skips no time.</summary>
    private Task TickUntilAsync(Func<bool> condition) => Eventually.ShouldBeAsync(
        () =>
        {
            if (condition()) return true;
            if (_time.Waiting.Count == 2) _time.Advance(TimeSpan.FromSeconds(1));
            return false;
        },
        "the backups have reached the state");

    private sealed class DamagedFile(SnapshotExport export) : ReadOnlyFile
    {
        public override long Length => export.SizeBytes;

        public override int Read(long offset, Span<byte> into)
        {
            var count = export.Read(offset, into);
            into[count / 2] ^= 1;
            return count;
        }

        public override void Dispose()
        {
        }
    }
}
