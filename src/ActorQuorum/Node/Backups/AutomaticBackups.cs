using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Node.Backups;

/// <summary>
/// Takes a node's periodic backups when <c>backup.directory</c> is set, and reports a problem to the operator when a backup has failed or
/// is overdue.
/// </summary>
/// <remarks>
/// In each <c>backup.period</c>:
/// <list type="number">
/// <item>Export a snapshot that contains all acknowledged writes.</item>
/// <item>Write it to the directory and verify it (<see cref="BackupWriter"/>).</item>
/// <item>Delete the backups beyond <c>backup.keep</c>.</item>
/// <item>Deliver the file to <c>backup.command</c>, the operator's upload script, if there is one.</item>
/// </list>
/// A failed step is retried with exponential backoff. All file access goes through <see cref="BackupThread"/>, so a hung disk cannot block
/// the node. See docs/operate/backup.md.
/// </remarks>
#pragma warning disable CA1001 // StopAsync cancels the token source, which has no timer.
internal sealed class AutomaticBackups
#pragma warning restore CA1001
{
    private const string Remedy = "Make backup.directory writable, give it enough free space, and check that backup.command succeeds. "
        + "The node retries automatically.";
    private const string MissingBackupsRemedy =
        "Put the backups back, or restart the node to take a new backup. To move backups elsewhere, use backup.command.";

    private static readonly TimeSpan s_tick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_firstRetry = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_maxRetry = TimeSpan.FromMinutes(15);

    /// <summary>How long a stop waits for an unfinished file to be deleted.</summary>
    private static readonly TimeSpan s_cleanupTimeout = TimeSpan.FromSeconds(1);

    /// <summary>How long a stop waits for the command to be killed.</summary>
    private static readonly TimeSpan s_stopTimeout = TimeSpan.FromSeconds(5);

    private readonly Throttle _scanThrottle = new(TimeSpan.FromSeconds(30));
    private readonly NodeOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly BackupFolder _folder;
    private readonly BackupWriter _writer;
    private readonly BackupThread _thread;
    private readonly BackupOriginResolver _origins;
    private readonly BackupCommand? _command;
    private readonly CancellationTokenSource _stop = new();
    private readonly long _startedAt;
    private Task _running = Task.CompletedTask;

    /// <summary>The newest backup, until <c>backup.command</c> has succeeded for it.</summary>
    private StoredBackup? _undelivered;

    private volatile string? _failure;
    private long _failureCount;

    /// <summary>
    /// The last backup that was taken. The schedule is based on it and not on the directory, because another program may move each backup
    /// away.
    /// </summary>
    private volatile DatedBackup? _last;

    private volatile FolderState _folderState = new(Newest: null);

    public AutomaticBackups(NodeOptions options, Func<string, long> getFreeBytes, TimeProvider time, ILoggerFactory loggers)
    {
        _options = options;
        _time = time;
        _startedAt = time.GetTimestamp();
        _logger = loggers.CreateLogger(LogCategory.Audit);
        _thread = new(time, _stop.Token);
        _folder = new(options.Backup.Directory!, options.ClusterName, options.Name) { DeleteFile = DeleteFile };
        _writer = new(_folder, options, getFreeBytes, time, _thread.OnProgress);
        _origins = new(options, _thread.OnProgress);
        _command = options.Backup.Command is null ? null : new(options, _thread, time, _logger);
    }

    /// <summary>The age of the newest backup that is in the directory, or that the command has moved away. Null if there is none.</summary>
    public TimeSpan? Age => Now - _folderState.Newest?.BegunAt;

    public long FailureCount => Interlocked.Read(ref _failureCount);

    private TimeSpan Now => _time.GetElapsedTime(_startedAt);

    private TimeSpan Period => _options.Backup.Period;

    /// <summary>Starts the backup loop.</summary>
    /// <param name="export">Returns a snapshot with all writes that the cluster has acknowledged so far.</param>
    /// <param name="getSource">Returns the node's current replica, which an internal restart replaces.</param>
    public void Start(Func<CancellationToken, Task<SnapshotExport>> export, Func<BackupSource> getSource) =>
        _running = Task.Run(() => RunAsync(export, getSource));

    public async Task StopAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.WaitAsync(s_stopTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _thread.Idle.WaitAsync(s_cleanupTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync(Func<CancellationToken, Task<SnapshotExport>> export, Func<BackupSource> getSource)
    {
        // A separate timer reports problems, so that reporting continues while a backup attempt hangs.
        using var reports = _time.CreateTimer(_ => OnTick(getSource().Problems), null, s_tick, s_tick);

        // Wait for a leader first, so that verifying a large existing backup does not slow down startup.
        while (getSource().Replica.Core.Leader.IsNone) await Task.Delay(s_tick, _time, _stop.Token).ConfigureAwait(false);
        await TryAsync(() => ResumeAsync(getSource().Replica.Incarnation)).ConfigureAwait(false);
        var retryAt = TimeSpan.Zero;
        var retryDelay = s_firstRetry;
        while (true)
        {
            await Task.Delay(s_tick, _time, _stop.Token).ConfigureAwait(false);
            await ScanFolderAsync().ConfigureAwait(false);

            // A backup is due when the last one is a period old, or when there is none (a comparison with null is false).
            var isDue = !(Now - _last?.BegunAt < Period);

            // Wait while backing off, while there is nothing to take or deliver, and while the cluster has no leader.
            if (Now < retryAt || (!isDue && _undelivered is null) || getSource().Replica.Core.Leader.IsNone) continue;
            var isDone = await TryAsync(() => isDue ? TakeAsync(export, getSource) : RetryAsync(export, getSource)).ConfigureAwait(false);
            retryAt = isDone ? Now : Now + TimeSpan.Min(retryDelay, Period);
            retryDelay = isDone ? s_firstRetry : TimeSpan.Min(2 * retryDelay, s_maxRetry);
            Report(getSource().Problems);
        }
    }

    private Task<T> UseFolderAsync<T>(Func<T> work) => _thread.RunAsync(_folder.Directory, _ => work());

    private async Task ScanFolderAsync()
    {
        if (_last is not { } last || !_scanThrottle.Allows(Now)) return;
        try
        {
            _folderState = await UseFolderAsync(() => ScanFolder(last)).ConfigureAwait(false);
        }
        catch (Exception e) when (e.IsIOError)
        {
            _folderState = _folderState with { Newest = null, Error = e.Message.TrimEnd('.') };
        }
    }

    private FolderState ScanFolder(DatedBackup last)
    {
        var all = _folder.List().FindAll(backup => new FileInfo(backup.Path) is { Exists: true, Length: > 0 });
        var hasLast = last.IsMovedByCommand || all.Exists(backup => backup.Path == last.File.Path);
        return new(hasLast ? last : FindNewest(all, last.File.Incarnation)) { LostData = _origins.FindLostData(all, last.File) };
    }

    private async Task<bool> TryAsync(Func<Task> step)
    {
        try
        {
            await step().ConfigureAwait(false);
            _failure = null;
            return true;
        }
        catch (Exception failure) when (!_stop.IsCancellationRequested)
        {
            // No failure may end the backups.
            _failure = failure.Message.TrimEnd('.');
            Interlocked.Increment(ref _failureCount);
            _logger.LogWarning("The automatic backup of {Node} has failed: {Reason}. The node will retry.", _options.Name, _failure);
            return false;
        }
    }

    /// <summary>
    /// Returns the newest backup of the data directory with the unique ID <paramref name="incarnation"/>. Backups dated in the future are
    /// ignored, because they only show that a clock was wrong.
    /// </summary>
    private DatedBackup? FindNewest(List<StoredBackup> all, ulong incarnation)
    {
        var now = _time.GetUtcNow();
        var newest = all.Where(backup => backup.Incarnation == incarnation && backup.Time <= now).MaxBy(backup => backup.Time);
        return newest is null ? null : new(newest, Now - (now - newest.Time));
    }

    /// <summary>Resumes the schedule and any pending delivery after a restart, from the newest backup in the directory.</summary>
    private async Task ResumeAsync(ulong incarnation)
    {
        if (await UseFolderAsync(() => FindNewest(_folder.List(), incarnation)).ConfigureAwait(false) is not { } newest) return;
        _folderState = new(newest);
        try
        {
            await UseFolderAsync(() => BackupWriter.Verify(newest.File.Path, _thread.OnProgress)).ConfigureAwait(false);
        }
        catch
        {
            _folderState = new(Newest: null);
            throw;
        }

        if (await UseFolderAsync(() => _folder.IsPending(incarnation)).ConfigureAwait(false)) _undelivered = newest.File;
        _last = newest;
    }

    private async Task TakeAsync(Func<CancellationToken, Task<SnapshotExport>> export, Func<BackupSource> getSource)
    {
        var begunAt = Now;
        var replica = getSource().Replica;

        // Pruning first frees space if backup.keep was lowered, and detects a hung directory before a snapshot is held.
        await UseFolderAsync(() => Prune(replica.State.View.Revision, replica.Incarnation)).ConfigureAwait(false);
        using var snapshot = new HeldSnapshot(await export(_stop.Token).ConfigureAwait(false));
        var backup = await _thread.RunAsync(_folder.Directory, token => Write(snapshot, getSource(), token)).ConfigureAwait(false);
        _logger.LogInformation(
            "{Action} {Subject}: {Outcome} (automatic, {Bytes} bytes in {Path})",
            "backup", "all data", "done", snapshot.SizeBytes, backup.Path);
        var taken = new DatedBackup(backup, begunAt);
        _folderState = await UseFolderAsync(() => ScanFolder(taken)).ConfigureAwait(false);
        _last = taken;
        _undelivered = backup;
        await DeliverAsync(getSource().Replica).ConfigureAwait(false);
    }

    /// <summary>
    /// Runs <c>backup.command</c> again for the last backup, instead of taking a new backup for each retry, which would fill the command's
    /// archive during an outage. If the failed command had moved or changed the file, a new backup is taken once the command succeeds.
    /// </summary>
    private async Task RetryAsync(Func<CancellationToken, Task<SnapshotExport>> export, Func<BackupSource> getSource)
    {
        var path = _undelivered!.Path;
        var isIntact = await UseFolderAsync(() => BackupWriter.IsIntact(path, _thread.OnProgress)).ConfigureAwait(false);
        await DeliverAsync(getSource().Replica).ConfigureAwait(false);
        if (!isIntact) await TakeAsync(export, getSource).ConfigureAwait(false);
    }

    private StoredBackup Write(HeldSnapshot snapshot, BackupSource source, CancellationToken cancellationToken)
    {
        var backup = _writer.Write(snapshot, source.Replica.Incarnation, source.DataDisk, cancellationToken);
        _origins.Add(backup.Incarnation, snapshot.Origin);
        foreach (var error in Prune(backup.Revision, backup.Incarnation))
            _logger.LogWarning("{Node} cannot delete an old backup: {Reason} Delete the file manually.", _options.Name, error);
        return backup;
    }

    private List<string> Prune(long revision, ulong incarnation) =>
    [
        .. _folder.DeleteLeftovers(incarnation, _time.GetUtcNow()),
        .. _folder.Prune(_options.Backup.Keep, revision, incarnation, backup => _origins.IsOfCluster(backup, incarnation)),
    ];

    private void DeleteFile(string path)
    {
        _thread.OnProgress();
        File.Delete(path);
    }

    /// <summary>Runs <c>backup.command</c>, if there is one, and then deletes the marker file that records a pending delivery.</summary>
    private async Task DeliverAsync(ReplicaView replica)
    {
        var backup = _undelivered!;
        if (_command is not null)
        {
            await _command.RunAsync(backup, replica.Lineage, _stop.Token).ConfigureAwait(false);
            var isMoved = await UseFolderAsync(() => !File.Exists(backup.Path)).ConfigureAwait(false);
            _last = _last! with { IsMovedByCommand = isMoved };
        }

        // If the marker file cannot be deleted, the only effect is that the command runs again after a restart.
        await UseFolderAsync(() => _folder.DeletePendingMarker(backup.Incarnation)).ConfigureAwait(false);
        _undelivered = null;
    }

    private void OnTick(ProblemRegistry problems)
    {
        _thread.AbandonIfStalled();
        Report(problems);
    }

    private void Report(ProblemRegistry problems)
    {
        problems.SetOrClear(ProblemKind.BackupOverdue, FindOverdue());
        problems.SetOrClear(ProblemKind.BackupsOfOtherData, _folderState.LostData is { } earlier ? DescribeLostData(earlier) : null);
    }

    private NodeProblem? FindOverdue()
    {
        const ProblemKind Kind = ProblemKind.BackupOverdue;
        var name = _options.Name;
        var last = _last;
        var folderState = _folderState;
        if ((_failure ?? folderState.Error) is { } failure)
            return new(Kind, $"The automatic backup of {name} has failed: {failure}.", Remedy);
        if (folderState.Newest is { } newest)
        {
            if (Now - newest.BegunAt <= (2 * Period) + s_firstRetry) return null;
            var remedy = newest.BegunAt < last?.BegunAt ? $"Newer backups are missing. {MissingBackupsRemedy}" : Remedy;
            return new(Kind, $"The newest backup of {name} is more than twice as old as backup.period.", remedy);
        }

        if (last is not null) return new(Kind, $"The backups of {name} are missing from {_folder.Directory}.", MissingBackupsRemedy);
        return Now > TimeSpan.Min(Period, s_maxRetry) + s_firstRetry ? new(Kind, $"{name} has no backup yet.", Remedy) : null;
    }

    private NodeProblem DescribeLostData(StoredBackup earlier) => new(
        ProblemKind.BackupsOfOtherData,
        $"The cluster of {_options.Name} started empty, but the backup {earlier.Path} has the data of an earlier cluster.",
        "If the data was lost, restore that file with `aq snapshot restore` (or an older backup, if a restore drill wrote that file). "
        + "Otherwise move that file and all older backups out of backup.directory.");

    /// <summary>A backup and when it was started.</summary>
    /// <param name="File">The backup.</param>
    /// <param name="BegunAt">The time since the node started. It is negative for a backup from an earlier run.</param>
    private sealed record DatedBackup(StoredBackup File, TimeSpan BegunAt)
    {
        public bool IsMovedByCommand { get; init; }
    }

    /// <summary>The result of the last scan of the backup directory.</summary>
    private sealed record FolderState(DatedBackup? Newest)
    {
        /// <summary>The newest backup of an earlier cluster whose data this cluster does not have, or null.</summary>
        public StoredBackup? LostData { get; init; }

        public string? Error { get; init; }
    }
}
