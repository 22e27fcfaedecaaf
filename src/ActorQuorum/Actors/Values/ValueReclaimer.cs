using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Merges;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Values;

/// <summary>
/// Decides when to reclaim the space of compacted values, runs the <see cref="ReclaimPass"/> at a limited rate, and deletes the files that
/// it has emptied once no snapshot refers to them.
/// </summary>
internal sealed class ValueReclaimer(ActorHost context, Replica node, UpkeepDisk disk, SnapshotTaker taker, ValueStore values)
{
    /// <summary>Each start of the node leaves a small file. This many of them are merged.</summary>
    private const int MaxSmallFiles = 16;

    // The index is written again when the garbage has this part of its size.
    public const int GarbageDivisor = 3;
    private const int GarbageDivisorIfShort = 16;

    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan s_pauseAfterFailure = TimeSpan.FromSeconds(10);

    private readonly ByteRateLimiter _rate = new(node.Options.Log.MaintenanceRateBytes);
    private ReclaimPass? _pass;
    private bool _isBusy;
    private TimeSpan _nextLook;
    private TimeSpan _nextPass;

    /// <summary>A 64th of a file: 1 MiB by default. Less garbage is not worth a pass.</summary>
    private long SmallBytes => values.Options.FileBytes / 64;

    /// <summary>The next snapshot can be larger than the newest one.</summary>
    private long SnapshotBytes =>
        disk.Snapshots.Newest is { References: not null, SizeBytes: var bytes } ? bytes + Math.Min(bytes, UpkeepDisk.PieceBytes) : 0;

    /// <summary>Whether a long read still uses a merged index file, and so the old locations of values.</summary>
    private bool HasOldReaders =>
        values.Files.Indexes.Where(file => file.HasReaders).Except(node.View.State.View.Index.Older.Files.Select(run => run.File)).Any();

    public bool IsShort => node.View.DiskSpace != DiskSpace.Enough || node.Disk is { IsCrowded: true };

    /// <summary>With index files, the pass that is worth making. A merge then moves the values.</summary>
    public ReclaimPass? Wanted { get; private set; }

    /// <summary>For a purge, the files up to this number are emptied, however little garbage they have.</summary>
    public int EmptiesUpTo { get; set; }

    /// <summary>Returns how much garbage is worth writing an index again. While puts are refused, any garbage is.</summary>
    public long GetMinGarbageBytes(long indexBytes)
    {
        if (node.View.DiskSpace != DiskSpace.Enough || node.Disk is { IsAtLimit: true }) return 0;
        return indexBytes / (node.Disk is { IsShort: true } ? GarbageDivisorIfShort : GarbageDivisor);
    }

    public void Continue()
    {
        if (!_isBusy && context.Now >= _nextLook) Look();
        if (_isBusy || _pass is not { } pass || !_rate.HasCapacity(context.Now)) return;
        var spentBytes = 0L;
        Run(() => spentBytes = pass.Advance(() => node.View.State.View.Index, values.Options.StepBytes), () =>
        {
            _rate.Spend(spentBytes);
            if (pass.IsFinished) End(pass);
        });
    }

    private void Look()
    {
        _nextLook = context.Now + s_period;
        List<ValueFile> files = [.. values.Files.All];
        node.View.ValueFilesBytes = files.Sum(file => file.SizeBytes);
        var retired = files.FindAll(file => file.State == ValueFileState.Retired);

        // A snapshot that is being written may have seen a value before it was moved.
        if (taker.DraftIndex is null && retired.Count > 0 && !HasOldReaders) DeleteOrRequestSnapshot(retired);
        Wanted = null;
        if (_pass is null && context.Now >= _nextPass && IsWorthAPass(files.FindAll(file => file.State != ValueFileState.Retired)))
        {
            _pass = new(values, mergesBelowBytes: HasManySmall(files) ? SmallBytes : 0)
            {
                IsUrgent = IsShort,
                SnapshotBytes = SnapshotBytes,
                EmptiesUpTo = EmptiesUpTo,
            };
            if (node.View.State.View.Index.HasFiles) (Wanted, _pass) = (_pass, null);
        }
    }

    private void DeleteOrRequestSnapshot(List<ValueFile> retired)
    {
        if (retired.Find(file => !disk.Snapshots.RefersTo(file.Number)) is { } unused)
        {
            _nextLook = context.Now;
            Run(() => values.Files.Delete(unused), static () => { });
        }
        else if (disk.Snapshots.Newest is not { } newest
            || (retired.Exists(file => newest.References?.Files.Contains(file.Number) == true)
                && !(disk.Snapshots.IsBeingRead(newest) && newest.Header.Index == node.View.State.AppliedIndex)))
        {
            context.Storage.Tell(ValuesMoved.Instance);
        }
    }

    /// <summary>
    /// A pass begins when the garbage is half as large as the values in use, or sooner if the disk is nearly full. It must also pay for
    /// the index, which names the values and is therefore written again.
    /// </summary>
    private bool IsWorthAPass(List<ValueFile> files)
    {
        var usedBytes = node.View.State.View.Keys.Sizes.DiskBytes - values.New.SizeBytes;
        var garbageBytes = files.Sum(file => file.SizeBytes) - usedBytes;
        return (garbageBytes >= Math.Max(SmallBytes, IsShort ? 0 : usedBytes / 2) && PaysForIndex(garbageBytes)) || HasManySmall(files)
            || files.Exists(file => file.Number <= EmptiesUpTo);
    }

    private bool PaysForIndex(long garbageBytes)
    {
        var index = node.View.State.View.Index;
        return index.HasFiles
            ? garbageBytes + IndexUse.Of(index).GarbageBytes >= GetMinGarbageBytes(index.Older.UsedBytes)
            : garbageBytes >= GetMinGarbageBytes(disk.Snapshots.Newest?.SizeBytes ?? 0);
    }

    /// <summary>Each small file counts as much as the least garbage that is worth a pass.</summary>
    private bool HasManySmall(List<ValueFile> files)
    {
        var count = files.Count(file => file.State == ValueFileState.Sealed && file.SizeBytes < SmallBytes);
        return count > MaxSmallFiles && PaysForIndex(count * SmallBytes);
    }

    private void End(ReclaimPass pass)
    {
        (_pass, _nextLook) = (null, context.Now);
        _nextPass = context.Now + (pass.RetiredFiles == 0 ? s_pauseAfterFailure : s_period);
        if (pass.RetiredFiles == 0) return;
        node.StorageLogger.LogInformation(
            "{Node} is freeing {Freed} bytes of compacted values. It has copied the {Moved} bytes that are still in use, "
            + "and will delete {Files} value files after its next snapshot.",
            node.Name, Math.Max(0, pass.RetiredBytes - pass.MovedBytes), pass.MovedBytes, pass.RetiredFiles);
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
