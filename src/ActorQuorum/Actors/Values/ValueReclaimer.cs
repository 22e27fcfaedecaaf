using ActorQuorum.Actors.Shared;
using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Values;

/// <summary>
/// Garbage collection for the value files, which hold large values outside the key index. It is part of <see cref="ValueFileMaintenance"/>.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>It decides when MVCC compaction has left enough obsolete values to be worth reclaiming.</item>
/// <item>A rate-limited <see cref="ValueFileGcPass"/> copies the live values out of the affected files. If the index is in SSTables,
/// <c>IndexReclaimer</c> moves them during a merge instead.</item>
/// <item>It deletes the emptied files once no snapshot refers to them.</item>
/// </list>
/// </remarks>
internal sealed class ValueReclaimer(
    ActorHost host, ReplicaView replica, StorageOptions storageOptions, WritableMaintenanceStatus maintenanceStatus,
    DiskSpaceAccount? diskSpace, ILogger logger, MaintenanceDiskQueue disk, SnapshotTaker taker, ValueStore values)
{
    /// <summary>Each start of the node leaves a small file. They are merged when there are more than this many.</summary>
    private const int MaxSmallFiles = 16;

    // Rewriting the index is worthwhile when the garbage reaches the index's size divided by this number.
    public const int GarbageDivisor = 3;
    private const int GarbageDivisorIfLowOnSpace = 16;

    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan s_pauseAfterFailure = TimeSpan.FromSeconds(10);

    private readonly ByteRateLimiter _rate = new(storageOptions.MaintenanceRateBytes);
    private ValueFileGcPass? _pass;
    private bool _isBusy;
    private TimeSpan _nextCheck;
    private TimeSpan _nextPass;

    /// <summary>
    /// The size below which a file counts as small, and garbage is not worth a pass: 1/64 of a full file, or 1 MiB by default.
    /// </summary>
    private long SmallBytes => values.Options.FileBytes / 64;

    /// <summary>The space to keep free for the next snapshot, which can be larger than the newest one.</summary>
    private long SnapshotBytes =>
        disk.Snapshots.Newest is { References: not null, SizeBytes: var bytes }
            ? bytes + Math.Min(bytes, MaintenanceDiskQueue.PieceBytes)
            : 0;

    /// <summary>Whether a long read still uses an SSTable that a merge has replaced, and therefore the old locations of values.</summary>
    private bool HasOldReaders =>
        values.Files.Indexes.Where(file => file.HasReaders).Except(replica.State.View.Index.Older.Files.Select(run => run.File)).Any();

    public bool IsLowOnSpace => replica.DiskSpace != DiskSpace.Enough || diskSpace is { LacksSpaceForLogCopy: true };

    /// <summary>
    /// The pass that is due if the index is in SSTables, or null. <c>IndexReclaimer</c> carries it out during a merge.
    /// </summary>
    public ValueFileGcPass? RequestedPass { get; private set; }

    /// <summary>
    /// Set during a purge (the physical erasure of deleted events): the files up to this number are emptied, however little garbage they
    /// have.
    /// </summary>
    public int EmptiesUpTo { get; set; }

    /// <summary>
    /// Returns the amount of garbage that justifies rewriting an index of this size. While puts are rejected for lack of space, any amount
    /// does.
    /// </summary>
    public long GetMinGarbageBytes(long indexBytes)
    {
        if (replica.DiskSpace != DiskSpace.Enough || diskSpace is { IsAtLimit: true }) return 0;
        return indexBytes / (diskSpace is { IsLowOnSpace: true } ? GarbageDivisorIfLowOnSpace : GarbageDivisor);
    }

    public void Continue()
    {
        if (!_isBusy && host.Now >= _nextCheck) CheckFiles();
        if (_isBusy || _pass is not { } pass || !_rate.HasCapacity(host.Now)) return;
        var spentBytes = 0L;
        Run(() => spentBytes = pass.Advance(() => replica.State.View.Index, values.Options.StepBytes), () =>
        {
            _rate.Spend(spentBytes);
            if (pass.IsFinished) End(pass);
        });
    }

    private void CheckFiles()
    {
        _nextCheck = host.Now + s_period;
        List<ValueFile> files = [.. values.Files.All];
        maintenanceStatus.ValueFilesBytes = files.Sum(file => file.SizeBytes);
        var retired = files.FindAll(file => file.State == ValueFileState.Retired);

        // Delete no emptied file while a snapshot is being written, because that snapshot may have recorded a value's old location.
        if (taker.InProgressIndex is null && retired.Count > 0 && !HasOldReaders) DeleteOrRequestSnapshot(retired);
        RequestedPass = null;
        if (_pass is null && host.Now >= _nextPass && IsWorthAPass(files.FindAll(file => file.State != ValueFileState.Retired)))
        {
            _pass = new(values, mergesBelowBytes: HasManySmallFiles(files) ? SmallBytes : 0)
            {
                IsUrgent = IsLowOnSpace,
                SnapshotBytes = SnapshotBytes,
                EmptiesUpTo = EmptiesUpTo,
            };
            if (replica.State.View.Index.HasFiles) (RequestedPass, _pass) = (_pass, null);
        }
    }

    /// <summary>
    /// Deletes one retired (emptied) file that no snapshot refers to. If there is none, it requests a snapshot with the values' new
    /// locations, unless the newest snapshot already has them, or cannot be replaced yet because it has the current log index and is being
    /// read.
    /// </summary>
    private void DeleteOrRequestSnapshot(List<ValueFile> retired)
    {
        if (retired.Find(file => !disk.Snapshots.RefersTo(file.Number)) is { } unused)
        {
            _nextCheck = host.Now;
            Run(() => values.Files.Delete(unused), static () => { });
        }
        else if (disk.Snapshots.Newest is not { } newest
            || (retired.Exists(file => newest.References?.Files.Contains(file.Number) == true)
                && !(disk.Snapshots.IsBeingRead(newest) && newest.Header.Index == replica.State.AppliedIndex)))
        {
            host.Storage.Tell(new ValuesMoved());
        }
    }

    /// <summary>
    /// Returns whether a pass is due, for one of three reasons. There is enough garbage: half the size of the live values (less on a nearly
    /// full disk), and enough to justify rewriting the index, which holds the values' locations. Or there are many small files. Or a purge
    /// needs files emptied.
    /// </summary>
    private bool IsWorthAPass(List<ValueFile> files)
    {
        var usedBytes = replica.State.View.Keys.Sizes.DiskBytes - values.WriteBuffer.SizeBytes;
        var garbageBytes = files.Sum(file => file.SizeBytes) - usedBytes;
        return (garbageBytes >= Math.Max(SmallBytes, IsLowOnSpace ? 0 : usedBytes / 2) && JustifiesIndexRewrite(garbageBytes))
            || HasManySmallFiles(files)
            || files.Exists(file => file.Number <= EmptiesUpTo);
    }

    private bool JustifiesIndexRewrite(long garbageBytes)
    {
        var index = replica.State.View.Index;
        return index.HasFiles
            ? garbageBytes + IndexDiskUsage.Of(index).GarbageBytes >= GetMinGarbageBytes(index.Older.UsedBytes)
            : garbageBytes >= GetMinGarbageBytes(disk.Snapshots.Newest?.SizeBytes ?? 0);
    }

    /// <summary>
    /// Returns whether there are enough small files to merge them. Merging also rewrites the index, so to weigh that cost, each small file
    /// is treated as <see cref="SmallBytes"/> of garbage.
    /// </summary>
    private bool HasManySmallFiles(List<ValueFile> files)
    {
        var count = files.Count(file => file.State == ValueFileState.Sealed && file.SizeBytes < SmallBytes);
        return count > MaxSmallFiles && JustifiesIndexRewrite(count * SmallBytes);
    }

    private void End(ValueFileGcPass pass)
    {
        (_pass, _nextCheck) = (null, host.Now);
        _nextPass = host.Now + (pass.RetiredFiles == 0 ? s_pauseAfterFailure : s_period);
        if (pass.RetiredFiles == 0) return;
        logger.LogInformation(
            "{Node} is freeing {Freed} bytes of compacted values. It has copied the {Moved} bytes that are still in use, "
            + "and will delete {Files} value files after its next snapshot.",
            replica.Name, Math.Max(0, pass.RetiredBytes - pass.MovedBytes), pass.MovedBytes, pass.RetiredFiles);
    }

    private void Run(Action work, Action then)
    {
        _isBusy = true;
        disk.Run(work, () =>
        {
            _isBusy = false;
            then();
        });
    }
}
