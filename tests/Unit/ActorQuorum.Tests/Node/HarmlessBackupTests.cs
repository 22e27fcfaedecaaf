using ActorQuorum.Core.Clusters;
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
    private readonly BackupFixture _fixture = new();

    public Task InitializeAsync() => _fixture.StartNodeAsync();

    public Task DisposeAsync()
    {
        _diskAnswers.TrySetResult();
        return _fixture.WipeAsync();
    }

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public async Task A_hung_directory_does_not_block_the_start()
    {
        var options = _fixture.Options with { Backup = new() { Directory = _fixture.Folder } };

        var check = BackupSettingsValidator.CheckAsync(options, _fixture.Time, _ => Hang());
        _fixture.Time.Advance(BackupSettingsValidator.DiskTimeout);

        await check.InTime();
    }

    [Fact]
    public async Task A_hung_write_releases_its_snapshot_and_the_backups_continue_after_it()
    {
        var backups = await StartHangingAsync();

        _fixture.Time.Advance(BackupThread.StallTimeout);

        await _fixture.TickUntilAsync(() => backups.FailureCount > 1);
        _fixture.Held.ShouldBeNull();
        _fixture.Problem!.Description.ShouldContain("has not responded");
        _diskAnswers.SetResult();
        await _fixture.TickUntilAsync(() => _fixture.Problem is null);
        _fixture.Files.ShouldHaveSingleItem().ShouldEndWith(".snap");
    }

    [Fact]
    public async Task A_hung_write_releases_its_snapshot_when_the_node_needs_the_space()
    {
        await StartHangingAsync();

        _fixture.Held!.Abort("the disk is full");

        await Eventually.ShouldBeAsync(() => _fixture.Held is null, "the snapshot is released");
    }

    [Fact]
    public async Task A_hung_write_releases_its_snapshot_when_the_node_stops()
    {
        var backups = await StartHangingAsync();

        await backups.StopAsync().InTime();

        await Eventually.ShouldBeAsync(() => _fixture.Held is null, "the snapshot is released");
    }

    [Fact]
    public async Task A_drill_leaves_the_backups_of_the_original_alone()
    {
        var original = _fixture.Start();
        for (var i = 0; i < 2; i++) await _fixture.NextBackupAsync(original);
        var originals = _fixture.Files;
        await RestoreAsync(originals[1]);

        var drill = _fixture.Start(keep: 1);
        for (var i = 0; i < 2; i++) await _fixture.NextBackupAsync(drill);

        originals.ShouldBeSubsetOf(_fixture.Files);
        _fixture.Files.Length.ShouldBe(3);
        _fixture.Node.Problems.Find(ProblemKind.BackupsOfOtherData).ShouldBeNull();
    }

    [SkippableTheory]
    [InlineData(true, "-5010 5010")]
    [InlineData(false, " d1")]
    public async Task Only_a_drill_uploads_under_another_name(bool isDrill, string suffixAndId)
    {
        Skip.If(OperatingSystem.IsWindows(), "The command is a shell script.");
        var command = Path.Combine(_fixture.Root.FullName, "upload");
        await File.WriteAllTextAsync(command, "#!/bin/sh\necho $ACTORQUORUM_CLUSTER $ACTORQUORUM_CLUSTER_ID >> \"$0.log\"\n");
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(command, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var name = _fixture.Options.ClusterName;
        var folder = new BackupFolder(_fixture.Folder, name, "n1");
        await _fixture.NextBackupAsync(_fixture.Start());
        var original = folder.List().Single();
        await RestoreAsync(original.Path, isDrill ? ClusterIntent.Fork : null);

        await _fixture.NextBackupAsync(_fixture.Start(command: command));

        (await File.ReadAllLinesAsync($"{command}.log")).ShouldBe([name + suffixAndId]);
    }

    [Fact]
    public async Task A_wiped_cluster_reports_the_backups_of_its_earlier_data_until_they_are_moved()
    {
        await _fixture.NextBackupAsync(_fixture.Start());
        var earlier = _fixture.Files.ShouldHaveSingleItem();
        await _fixture.WipeAsync();
        await _fixture.StartNodeAsync();

        await _fixture.NextBackupAsync(_fixture.Start());

        _fixture.Node.Problems.Find(ProblemKind.BackupsOfOtherData).ShouldNotBeNull().Description.ShouldContain(earlier);
        File.Delete(earlier);
        await _fixture.TickUntilAsync(() => _fixture.Node.Problems.Find(ProblemKind.BackupsOfOtherData) is null);
    }

    private bool Hang() => _diskAnswers.Task.Wait(Timeout.Infinite);

    private async Task<AutomaticBackups> StartHangingAsync()
    {
        var isReached = false;
        _fixture.OnDiskUse = () =>
        {
            Volatile.Write(ref isReached, true);
            Hang();
        };
        var backups = _fixture.Start();
        await _fixture.TickUntilAsync(() => Volatile.Read(ref isReached));
        return backups;
    }

    private async Task RestoreAsync(string backup, ClusterIntent? intent = null)
    {
        await _fixture.WipeAsync();
        new SnapshotRestore(new LocalFileSystem(), _fixture.Options, new Incarnations(TimeProvider.System).Next) { Intent = intent }
            .RestoreAlone(LocalFile.OpenRead(backup), backup, () => 0xd1, DateTimeOffset.UtcNow);
        await _fixture.StartNodeAsync();
    }
}
