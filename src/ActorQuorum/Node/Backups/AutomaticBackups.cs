using System.Runtime.CompilerServices;
using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.RoleScripting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Node.Backups;

/// <summary>
/// Takes a backup in each period, hands it to the operator's command, and reports a backup that has failed or is overdue
/// (docs/operate/recovery.md, "Automatic backups").
/// </summary>
#pragma warning disable CA1001 // StopAsync cancels the token source, which has no timer.
internal sealed class AutomaticBackups
#pragma warning restore CA1001
{
    private const string Remedy = "The node's log has the details. Check the backup settings. The node tries again by itself.";
    private const string GoneRemedy = "Put them back, or restart the node to take a new one. To move backups away, use backup.command.";

    private static readonly TimeSpan s_tick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_lookPeriod = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_firstRetry = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_maxRetry = TimeSpan.FromMinutes(15);

    /// <summary>A write to a network disk may never end, and must not keep the node from stopping.</summary>
    private static readonly TimeSpan s_stopTimeout = TimeSpan.FromSeconds(5);

    private readonly NodeOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly BackupFolder _folder;
    private readonly BackupWriter _writer;
    private readonly RoleScript? _command;
    private readonly ScriptRunner _scripts;
    private readonly CancellationTokenSource _stop = new();
    private readonly long _startedAt;
    private Task _running = Task.CompletedTask;

    /// <summary>The newest backup, if the command has not taken it yet.</summary>
    private StoredBackup? _undelivered;

    private volatile string? _failure;
    private volatile bool _isFolderEmpty;
    private TimeSpan _nextLookAt;
    private long _failureCount;

    /// <summary>When the newest backup was begun, since the start of the node. It is negative for an earlier one.</summary>
    private volatile StrongBox<TimeSpan>? _newestAt;

    /// <exception cref="IOException">The settings cannot work.</exception>
    public AutomaticBackups(NodeOptions options, Func<string, long> getFreeBytes, TimeProvider time, ILoggerFactory loggers)
    {
        Check(options);
        _options = options;
        _time = time;
        _startedAt = time.GetTimestamp();
        _log = loggers.CreateLogger(LogCategory.Audit);
        _folder = new(options.Backup.Directory!, options.ClusterName, options.Name);
        _writer = new(_folder, options, getFreeBytes, time);
        _command = options.Backup.Command is { } command ? new("backup.command", Path.GetFullPath(command)) : null;
        _scripts = new(options.Name, options.ClusterName, options.Backup.CommandTimeout, time, _log);
    }

    /// <summary>The age of the newest verified backup. Null if there is none.</summary>
    public TimeSpan? Age => Now - _newestAt?.Value;

    public long FailureCount => Interlocked.Read(ref _failureCount);

    private TimeSpan Now => _time.GetElapsedTime(_startedAt);

    private TimeSpan Period => _options.Backup.Period;

    /// <summary>Finds the mistakes that no retry can fix.</summary>
    /// <exception cref="IOException">The settings cannot work.</exception>
    public static void Check(NodeOptions options)
    {
        if (options.Backup is not { Directory: { } directory } backup) return;
        if (backup.Keep < 1 || backup.Period <= TimeSpan.Zero)
            throw new IOException("backup.keep and backup.period must be above zero.");
        if (string.IsNullOrWhiteSpace(directory) || File.Exists(directory))
            throw new IOException($"backup.directory must name a directory, but is \"{directory}\".");
        if (options.Storage == StorageKind.Disk && IsWithin(directory, options.DataDirectory))
            throw new IOException($"backup.directory is inside the data directory {options.DataDirectory}: choose another one.");
        if (backup.Command is { } command && ScriptCheck.ValidateUsable(Path.GetFullPath(command)) is { } why)
            throw new IOException($"backup.command: the program {Path.GetFullPath(command)} {why}");
    }

    /// <param name="export">Returns a snapshot with all writes that the cluster has acknowledged so far.</param>
    /// <param name="getReplica">Returns the node's current instance, which changes with a restart.</param>
    public void Start(Func<CancellationToken, Task<SnapshotExport>> export, Func<Replica> getReplica) =>
        _running = Task.Run(() => RunAsync(export, getReplica));

    public async Task StopAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.WaitAsync(s_stopTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static bool IsWithin(string path, string parent) =>
        Path.GetRelativePath(parent, path) is var relative && !Path.IsPathRooted(relative)
        && relative.Split(Path.DirectorySeparatorChar)[0] != "..";

    private static Task<T> RunOnThreadAsync<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static TimeSpan Min(TimeSpan first, TimeSpan second) => first < second ? first : second;

    private async Task RunAsync(Func<CancellationToken, Task<SnapshotExport>> export, Func<Replica> getReplica)
    {
        // It goes on while an attempt hangs.
        using var reports = _time.CreateTimer(_ => Report(getReplica().View.Problems), null, s_tick, s_tick);

        // Reading a large backup must not slow down the start.
        while (getReplica().View.Core.Leader.IsNone) await Task.Delay(s_tick, _time, _stop.Token).ConfigureAwait(false);
        await TryAsync(() => RunOnThreadAsync(() => FindNewest(getReplica().Storage.Incarnation))).ConfigureAwait(false);
        var (retryAt, retryPause) = (TimeSpan.Zero, s_firstRetry);
        while (true)
        {
            await Task.Delay(s_tick, _time, _stop.Token).ConfigureAwait(false);
            await LookAtFolderAsync().ConfigureAwait(false);
            var isDue = !(Age < Period);
            if (Now < retryAt || (!isDue && _undelivered is null) || getReplica().View.Core.Leader.IsNone) continue;
            var isDone = await TryAsync(() => isDue ? TakeAsync(export, getReplica) : DeliverAsync()).ConfigureAwait(false);
            retryAt = isDone ? Now : Now + Min(retryPause, Period);
            retryPause = isDone ? s_firstRetry : Min(2 * retryPause, s_maxRetry);
            Report(getReplica().View.Problems);
        }
    }

    /// <summary>A command may move each backup away. So may another program, and a new backup would then follow every look.</summary>
    private async Task LookAtFolderAsync()
    {
        if (_command is not null || _newestAt is null || Now < _nextLookAt) return;
        _nextLookAt = Now + s_lookPeriod;
        try
        {
            _isFolderEmpty = (await RunOnThreadAsync(_folder.List).ConfigureAwait(false)).Count == 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _isFolderEmpty = true;
        }
    }

    private async Task<bool> TryAsync(Func<Task> step)
    {
        try
        {
            await step().ConfigureAwait(false);
            _failure = null;
            return true;
        }
#pragma warning disable CA1031 // No failure may end the backups.
        catch (Exception failure) when (!_stop.IsCancellationRequested)
#pragma warning restore CA1031
        {
            _failure = failure.Message.TrimEnd('.');
            Interlocked.Increment(ref _failureCount);
            _log.LogWarning("The automatic backup of {Node} has failed: {Reason}. It will be tried again.", _options.Name, _failure);
            return false;
        }
    }

    /// <summary>A restart continues the schedule. A backup from the future proves only that a clock was wrong.</summary>
    private StoredBackup? FindNewest(ulong incarnation)
    {
        var (now, sinceStart) = (_time.GetUtcNow(), Now);
        var newest = _folder.List().Where(backup => backup.Incarnation == incarnation && backup.Time <= now).MaxBy(backup => backup.Time);
        if (newest is null) return null;
        _newestAt = new(sinceStart - (now - newest.Time));
        try
        {
            BackupWriter.Verify(newest.Path);
        }
        catch
        {
            _newestAt = null;
            throw;
        }

        if (File.Exists(_folder.PendingPath)) _undelivered = newest;
        return newest;
    }

    private async Task TakeAsync(Func<CancellationToken, Task<SnapshotExport>> export, Func<Replica> getReplica)
    {
        var begunAt = Now;
        StoredBackup backup;
        using (var snapshot = await export(_stop.Token).ConfigureAwait(false))
        {
            backup = await RunOnThreadAsync(() => Write(snapshot, getReplica())).ConfigureAwait(false);
            _log.LogInformation(
                "{Action} {Subject}: {Outcome} (automatic, {Bytes} bytes in {Path})",
                "backup", "all data", "done", snapshot.SizeBytes, backup.Path);
        }

        _newestAt = new(begunAt);
        _isFolderEmpty = false;
        _undelivered = backup;
        await DeliverAsync().ConfigureAwait(false);
    }

    private StoredBackup Write(SnapshotExport snapshot, Replica replica)
    {
        // This matters only if backup.keep was lowered to make room.
        _folder.Prune(_options.Backup.Keep, replica.View.State.View.Revision, replica.Storage.Incarnation);
        var backup = _writer.Write(snapshot, replica, _stop.Token);
        foreach (var error in _folder.Prune(_options.Backup.Keep, backup.Revision, backup.Incarnation))
            _log.LogWarning("{Node} cannot delete an old backup: {Reason} Delete it yourself.", _options.Name, error);
        return backup;
    }

    private async Task DeliverAsync()
    {
        if (_command is not null && !await _scripts.RunAsync(_command, _undelivered!.Path, _stop.Token).ConfigureAwait(false))
            throw new IOException($"backup.command has not accepted {_undelivered.Path}");
        _undelivered = null;
        File.Delete(_folder.PendingPath);
    }

    private void Report(ProblemBoard problems)
    {
        var description = _failure is { } failure ? $"The automatic backup of {_options.Name} has failed: {failure}."
            : Age > (2 * Period) + s_firstRetry ? $"The newest backup of {_options.Name} is more than twice as old as backup.period."
            : Age is null && Now > Min(Period, s_maxRetry) + s_firstRetry ? $"{_options.Name} has no backup yet."
            : null;
        if (description is not null) problems.Set(new(ProblemKind.BackupOverdue, description, Remedy));
        else if (!_isFolderEmpty) problems.Clear(ProblemKind.BackupOverdue);
        else problems.Set(new(ProblemKind.BackupOverdue, $"The backups of {_options.Name} are gone from {_folder.Directory}.", GoneRemedy));
    }
}
