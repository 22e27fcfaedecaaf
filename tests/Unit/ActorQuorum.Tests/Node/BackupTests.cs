using ActorQuorum.Configuration;
using ActorQuorum.Node.Backups;

namespace ActorQuorum.Tests.Node;

public sealed class BackupTests : IAsyncLifetime, IDisposable
{
    private readonly BackupFixture _fixture = new();

    public Task InitializeAsync() => _fixture.StartNodeAsync();

    public Task DisposeAsync() => _fixture.WipeAsync();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public async Task The_newest_backups_stay_and_other_files_are_left_alone()
    {
        var backups = _fixture.Start();
        await _fixture.NextBackupAsync(backups);
        var first = _fixture.Files.ShouldHaveSingleItem();
        string[] others = [first.Replace("_n1_", "_n2_", StringComparison.Ordinal), Path.Combine(_fixture.Folder, "notes.snap")];
        foreach (var other in others) File.Copy(first, other);

        for (var i = 0; i < 3; i++) await _fixture.NextBackupAsync(backups);

        _fixture.Files.Except(others).Count().ShouldBe(2);
        _fixture.Files.ShouldNotContain(first);
        others.ShouldBeSubsetOf(_fixture.Files);
    }

    [Fact]
    public async Task A_restart_continues_the_schedule()
    {
        var backups = _fixture.Start();
        await _fixture.NextBackupAsync(backups);
        await backups.StopAsync();
        _fixture.Time.Advance(TimeSpan.FromMinutes(20));

        var restarted = _fixture.Start();
        await Eventually.ShouldBeAsync(() => restarted.Age is not null, "the folder is read");

        restarted.Age!.Value.TotalMinutes.ShouldBeInRange(20, 21);
    }

    [Theory]
    [InlineData(true, "checksum")]
    [InlineData(false, "must stay free for the data on the same disk")]
    public async Task A_backup_that_fails_replaces_none_and_is_a_problem_until_one_succeeds(bool isDamaged, string reason)
    {
        var backups = _fixture.Start(keep: 1);
        await _fixture.NextBackupAsync(backups);
        var good = _fixture.Files.ShouldHaveSingleItem();

        _fixture.IsDamaged = isDamaged;
        if (!isDamaged) _fixture.FreeBytes = 100 << 20;
        _fixture.Time.Advance(TimeSpan.FromHours(1));
        await _fixture.TickUntilAsync(() => _fixture.Problem is not null && backups.FailureCount > 0);
        _fixture.Problem!.Description.ShouldContain(reason);
        _fixture.Files.Where(file => file.EndsWith(".snap", StringComparison.Ordinal)).ShouldBe([good]);

        _fixture.IsDamaged = false;
        _fixture.FreeBytes = 1L << 40;
        await _fixture.TickUntilAsync(() => _fixture.Problem is null);
        _fixture.Files.ShouldHaveSingleItem().ShouldNotBe(good);
    }

    [Fact]
    public async Task The_backups_of_a_cluster_that_lost_its_data_do_not_push_out_the_earlier_ones()
    {
        var backups = _fixture.Start(keep: 1);
        await _fixture.NextBackupAsync(backups);
        var full = _fixture.Files[0].Replace("Z_2_", "Z_900_", StringComparison.Ordinal);
        File.Move(_fixture.Files[0], full);

        for (var i = 0; i < 2; i++) await _fixture.NextBackupAsync(backups);

        _fixture.Files.Length.ShouldBe(2);
        _fixture.Files.ShouldContain(full);
    }

    [Fact]
    public async Task The_last_backup_of_an_earlier_data_directory_stays_at_any_revision()
    {
        var folder = new BackupFolder(_fixture.Folder, "local", "n1");
        Directory.CreateDirectory(_fixture.Folder);
        (long Revision, ulong Incarnation)[] taken = [(5, 1), (6, 1), (1, 2), (7, 2), (8, 2), (9, 2)];
        foreach (var (revision, incarnation) in taken)
        {
            await File.WriteAllTextAsync(folder.CreateEntry(_fixture.Time.GetUtcNow(), revision, incarnation).Path, "");
            folder.Prune(keep: 2, revision, incarnation, _ => true);
        }

        folder.List().Select(backup => backup.Revision).ShouldBe([6, 8, 9], ignoreOrder: true);
    }

    [Fact]
    public async Task A_backup_that_cannot_be_deleted_keeps_no_other_from_going()
    {
        var folder = new BackupFolder(_fixture.Folder, "local", "n1")
        {
            DeleteFile = path => File.Delete(path.Contains("Z_2_", StringComparison.Ordinal) ? throw new IOException("held") : path),
        };
        Directory.CreateDirectory(_fixture.Folder);
        for (var revision = 1; revision <= 3; revision++)
            await File.WriteAllTextAsync(folder.CreateEntry(_fixture.Time.GetUtcNow(), revision, 1).Path, "");

        folder.Prune(keep: 1, revision: 3, incarnation: 1, _ => true).ShouldBe(["held"]);

        folder.List().Select(backup => backup.Revision).ShouldBe([2, 3], ignoreOrder: true);
    }

    [Fact]
    public async Task Backups_that_are_gone_are_a_problem_until_one_returns()
    {
        await _fixture.NextBackupAsync(_fixture.Start());
        var backup = _fixture.Files.ShouldHaveSingleItem();
        var elsewhere = Path.Combine(_fixture.Root.FullName, "moved");

        File.Move(backup, elsewhere);
        await _fixture.TickUntilAsync(() => _fixture.Problem is not null);

        _fixture.Problem!.Description.ShouldContain("are missing");
        File.Move(elsewhere, backup);
        await _fixture.TickUntilAsync(() => _fixture.Problem is null);
    }

    [Fact]
    public async Task The_age_is_that_of_the_newest_backup_that_exists()
    {
        var backups = _fixture.Start();
        for (var i = 0; i < 2; i++) await _fixture.NextBackupAsync(backups);

        File.Delete(_fixture.Files[1]);
        _fixture.Time.Advance(TimeSpan.FromSeconds(30));
        await Eventually.ShouldBeAsync(() => backups.Age > TimeSpan.FromHours(1), "the older backup counts");

        File.Delete(_fixture.Files[0]);
        await _fixture.TickUntilAsync(() => backups.Age is null);
    }

    [Fact]
    public async Task A_restart_replaces_a_damaged_backup()
    {
        var backups = _fixture.Start(keep: 1);
        await _fixture.NextBackupAsync(backups);
        await backups.StopAsync();
        await File.WriteAllTextAsync(_fixture.Files[0], "");

        var restarted = _fixture.Start(keep: 1);
        await Eventually.ShouldBeAsync(() => restarted.FailureCount > 0, "the damage is found");
        await _fixture.NextBackupAsync(restarted);

        BackupWriter.Verify(_fixture.Files.ShouldHaveSingleItem()).ShouldBe(2);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_restart_calls_a_command_that_has_failed_again()
    {
        // The running program rejects a backup as its argument.
        var backups = _fixture.Start(command: Environment.ProcessPath);
        await _fixture.TickUntilAsync(() => backups.FailureCount > 0);
        await backups.StopAsync();

        var restarted = _fixture.Start(command: Environment.ProcessPath);
        await _fixture.TickUntilAsync(() => restarted.FailureCount > 0);

        _fixture.Files.Count(file => file.EndsWith(".snap", StringComparison.Ordinal)).ShouldBe(1);
    }

    [SkippableTheory]
    [InlineData("mv \"$1\" \"$1.staged\"")]
    [InlineData("echo encrypted > \"$1\"")]
    [InlineData("true")]
    public async Task An_outage_piles_up_no_backups_and_ends_with_a_whole_upload_whatever_the_command_did_to_its_file(string change)
    {
        Skip.If(OperatingSystem.IsWindows(), "The command is a shell script.");
        var command = Path.Combine(_fixture.Root.FullName, "upload");
        await File.WriteAllTextAsync(command, $"""
            #!/bin/sh
            echo "$1" >> "$0.calls"
            [ -e "$0.online" ] && cat "$1" | cat > "$0.uploaded" && exit 0
            {change}
            exit 1
            """);
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(command, UnixFileMode.UserRead | UnixFileMode.UserExecute);

        var backups = _fixture.Start(command: command);
        await _fixture.TickUntilAsync(() => backups.FailureCount >= 3);
        File.ReadLines($"{command}.calls").Distinct().ShouldHaveSingleItem();
        await File.WriteAllTextAsync($"{command}.online", "");
        await _fixture.TickUntilAsync(() => _fixture.Problem is null);

        Should.NotThrow(() => BackupWriter.Verify($"{command}.uploaded"));
        File.ReadLines($"{command}.calls").Distinct().Count().ShouldBe(change == "true" ? 1 : 2);
    }

    [Fact]
    public async Task A_directory_inside_the_data_is_refused()
    {
        var options = NodeOptions.Local("data");
        options = options with { Backup = new() { Directory = Path.Combine(options.DataDirectory, "backups") } };

        var error = await Should.ThrowAsync<IOException>(() => BackupSettingsValidator.CheckAsync(options, _fixture.Time));

        error.Message.ShouldContain("inside the data directory");
    }
}
