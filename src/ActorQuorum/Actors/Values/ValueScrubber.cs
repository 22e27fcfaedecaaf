using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;
using Akka.Actor;

namespace ActorQuorum.Actors.Values;

/// <summary>
/// Scrubs the value files (which hold values too large for the key index): verifies checksums at a limited rate, to find corruption while
/// other members still have intact copies. It is part of <see cref="ValueFileMaintenance"/>.
/// </summary>
/// <remarks>
/// A full scan runs once per <c>storage.check-interval</c>, and resumes at the same key after a restart. A file in which corruption was
/// found is scanned right away.
/// </remarks>
internal sealed class ValueScrubber(
    ActorHost host, ReplicaView replica, StorageOptions storageOptions, CheckTimes checkTimes, MaintenanceDiskQueue disk, ValueStore values)
{
    /// <summary>A read counts as at least one page, because that is what it costs the disk.</summary>
    private const int MinReadBytes = 4 << 10;

    private static readonly TimeSpan s_suspectPause = TimeSpan.FromSeconds(1);

    private readonly ByteRateLimiter _rate = new(storageOptions.MaintenanceRateBytes);
    private ValueScan? _fullScan;

    /// <summary>The scan of only those files that are suspected of corruption. It goes before the full scan.</summary>
    private (ValueScan Scan, HashSet<int> Files)? _suspects;
    private TimeSpan _lastCheck = host.Now - checkTimes.GetValuesAge(host.Time.GetUtcNow());
    private TimeSpan _nextSuspects;
    private bool _isBusy;
    private bool _hasFoundCorruption;

    public void Continue()
    {
        var now = host.Now;
        if (_suspects is null && now >= _nextSuspects && values.RepairQueue.TakeSuspects() is { } files)
        {
            _suspects = (new(), files);
            _hasFoundCorruption = false;
        }
        if (now - _lastCheck >= storageOptions.CheckInterval) _fullScan ??= new() { NextKey = checkTimes.NextKey };

        // Pause while many values await repair. The repair queue is bounded, and must keep space for corruption that reads find, because
        // clients wait for those repairs.
        if (_isBusy || (_suspects?.Scan ?? _fullScan) is not { } scan || values.RepairQueue.Count > ValueRepairQueue.MaxCount / 4) return;
        if (replica.IsIndexCorrupt || !_rate.HasCapacity(now)) return;
        _isBusy = true;
        var (onlyFiles, spentBytes) = (_suspects?.Files, 0L);
        disk.Run(() => spentBytes = Advance(scan, onlyFiles), () => OnStep(scan, spentBytes));
    }

    private long Advance(ValueScan scan, HashSet<int>? onlyFiles)
    {
        try
        {
            return scan.Advance(
                replica.State.View.Index, MaintenanceDiskQueue.PieceBytes, (version, value) => Check(version, value, onlyFiles));
        }
        catch (ValueUnavailableException)
        {
            // An SSTable is corrupt. The scan continues after the repair.
            return 0;
        }
    }

    private long Check(KeyVersion version, ValueReference value, HashSet<int>? onlyFiles)
    {
        if (onlyFiles?.Contains(ValueFiles.GetNumber(values.Files.Repaired.Resolve(value.Location))) == false) return 0;
        var buffer = BufferPool.Rent(value.Length);
        var problem = values.Files.Read(value.Location, value.Crc, buffer.AsSpan(0, value.Length));
        if (problem is null) values.RepairQueue.Lost.Remove(version);

        // Report a corrupt value only if it is still in use. That needs a check only for an index on disk, whose SSTables keep compacted
        // versions until they are merged.
        var view = replica.State.View;
        if (problem == ValueProblem.Corrupt && (!view.Index.HasFiles || LostKey.IsInUse(view, version)))
        {
            _hasFoundCorruption = true;
            _ = values.RepairQueue.Report(version);
        }

        BufferPool.Return(buffer);
        return Math.Max(value.Length, MinReadBytes);
    }

    private void OnStep(ValueScan scan, long spentBytes)
    {
        _isBusy = false;
        _rate.Spend(spentBytes);
        if (scan == _fullScan) checkTimes.OnValuesCheckedBelow(scan.NextKey);
        if (!scan.IsFinished) return;
        if (scan == _fullScan)
        {
            (_fullScan, _lastCheck) = (null, host.Now);
            checkTimes.OnValuesChecked(host.Time.GetUtcNow());
            return;
        }

        // The scan of the suspected files has ended. If it found no corrupt live value, the corruption may be in a compacted value to which
        // only the newest snapshot still refers, so request a new snapshot (ValuesMoved).
        (_suspects, _nextSuspects) = (null, host.Now + s_suspectPause);
        if (!_hasFoundCorruption) host.Storage.Tell(new ValuesMoved());
    }
}
