using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Node.Backups;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Replicas;

namespace ActorQuorum.Tests.Node;

/// <summary>Backups hurt neither their node, nor another cluster in the same directory.</summary>
public sealed class HarmlessBackupTests : IAsyncLifetime, IDisposable
{
    private readonly TaskCompletionSource _diskAnswers = new();
    private readonly BackupRig _rig = new();

    public Task InitializeAsync() => _rig.StartNodeAsync();

    public Task DisposeAsync()
    {
        _diskAnswers.TrySetResult();
        return _rig.WipeAsync();
    }

    public void Dispose() => _rig.Dispose();

    [Fact]
    public async Task A_hung_directory_does_not_block_the_start()
    {
        var options = _rig.Options with { Backup = new() { Directory = _rig.Folder } };

        var check = BackupSettings.CheckAsync(options, _rig.Time, _ => Hang());
        _rig.Time.Advance(BackupSettings.DiskTimeout);

        await check.InTime();
    }

    [Fact]
    public async Task A_hung_write_releases_its_snapshot_and_the_backups_continue_after_it()
    {
        var backups = await StartHangingAsync();

        _rig.Time.Advance(BackupThread.StallTimeout);

        await _rig.TickUntilAsync(() => backups.FailureCount > 1);
        _rig.Held.ShouldBeNull();
        _rig.Problem!.Description.ShouldContain("has not responded");
        _diskAnswers.SetResult();
        await _rig.TickUntilAsync(() => _rig.Problem is null);
        _rig.Files.ShouldHaveSingleItem().ShouldEndWith(".snap");
    }

    [Fact]
    public async Task A_hung_write_releases_its_snapshot_when_the_node_needs_the_space()
    {
        await StartHangingAsync();

        _rig.Held!.Abort("the disk is full");

        await Eventually.ShouldBeAsync(() => _rig.Held is null, "the snapshot is released");
    }

    [Fact]
    public async Task A_hung_write_releases_its_snapshot_when_the_node_stops()
    {
        var backups = await StartHangingAsync();

        await backups.StopAsync().InTime();

        await Eventually.ShouldBeAsync(() => _rig.Held is null, "the snapshot is released");
    }

    [Fact]
    public async Task A_drill_leaves_the_backups_of_the_original_alone()
    {
        var original = _rig.Start();
        for (var i = 0; i < 2; i++) await _rig.NextBackupAsync(original);
        var originals = _rig.Files;
        await RestoreAsync(originals[1]);

        var drill = _rig.Start(keep: 1);
        for (var i = 0; i < 2; i++) await _rig.NextBackupAsync(drill);

        originals.ShouldBeSubsetOf(_rig.Files);
        _rig.Files.Length.ShouldBe(3);
        _rig.Node.Problems.Find(ProblemKind.BackupsOfOtherData).ShouldBeNull();
    }

    [SkippableFact]
    public async Task A_drill_uploads_under_another_name_once_the_original_has_taken_another_backup()
    {
        Skip.If(OperatingSystem.IsWindows(), "The command is a shell script.");
        var command = Path.Combine(_rig.Root.FullName, "upload");
        await File.WriteAllTextAsync(command, "#!/bin/sh\necho $ACTORQUORUM_CLUSTER $ACTORQUORUM_CLUSTER_ID >> \"$0.log\"\n");
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(command, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var name = _rig.Options.ClusterName;
        var folder = new BackupFolder(_rig.Folder, name, "n1");
        await _rig.NextBackupAsync(_rig.Start());
        var original = folder.List().Single();
        await RestoreAsync(original.Path);
        _rig.Time.SetUtcNow(DateTimeOffset.UtcNow.AddMinutes(1));

        var drill = _rig.Start(command: command);
        await _rig.NextBackupAsync(drill);
        File.Copy(original.Path, folder.Name(_rig.Time.GetUtcNow(), original.Revision, original.Incarnation).Path);
        await _rig.NextBackupAsync(drill);

        (await File.ReadAllLinesAsync($"{command}.log")).ShouldBe([$"{name} d1", $"{name}-d1 d1"]);
    }

    [Fact]
    public async Task A_wiped_cluster_reports_the_backups_of_its_earlier_data_until_they_are_moved()
    {
        await _rig.NextBackupAsync(_rig.Start());
        var earlier = _rig.Files.ShouldHaveSingleItem();
        await _rig.WipeAsync();
        await _rig.StartNodeAsync();

        await _rig.NextBackupAsync(_rig.Start());

        _rig.Node.Problems.Find(ProblemKind.BackupsOfOtherData).ShouldNotBeNull().Description.ShouldContain(earlier);
        File.Delete(earlier);
        await _rig.TickUntilAsync(() => _rig.Node.Problems.Find(ProblemKind.BackupsOfOtherData) is null);
    }

    private bool Hang() => _diskAnswers.Task.Wait(Timeout.Infinite);

    private async Task<AutomaticBackups> StartHangingAsync()
    {
        var isReached = false;
        _rig.OnDiskUse = () =>
        {
            Volatile.Write(ref isReached, true);
            Hang();
        };
        var backups = _rig.Start();
        await _rig.TickUntilAsync(() => Volatile.Read(ref isReached));
        return backups;
    }

    private async Task RestoreAsync(string backup)
    {
        await _rig.WipeAsync();
        new SnapshotRestore(new LocalFileSystem(), _rig.Options, new Incarnations(TimeProvider.System).Next)
            .RestoreAlone(LocalFile.OpenRead(backup), backup, () => 0xd1, DateTimeOffset.UtcNow);
        await _rig.StartNodeAsync();
    }
}
