using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Merges;
using ActorQuorum.StateMachine.Views;
using Akka.Actor;

namespace ActorQuorum.Actors.Values;

/// <summary>
/// Scrubs the value files (which hold values too large for the key index): verifies checksums at a limited rate, to find corruption while
/// other members still have intact copies. It is part of <see cref="ValueKeeper"/>.
/// </summary>
/// <remarks>
/// A full scan runs once per <c>storage.check-interval</c>, and resumes at the same key after a restart. A file in which corruption was
/// found is scanned right away.
/// </remarks>
internal sealed class ValueChecker(ActorHost context, Replica node, UpkeepDisk disk, ValueStore values)
{
    /// <summary>A read counts as at least one page, because that is what it costs the disk.</summary>
    private const int MinReadBytes = 4 << 10;

    private static readonly TimeSpan s_suspectPause = TimeSpan.FromSeconds(1);

    private readonly ByteRateLimiter _rate = new(node.Options.Log.MaintenanceRateBytes);
    private ValueScan? _all;
    private (ValueScan Scan, HashSet<int> Files)? _suspects;
    private TimeSpan _lastCheck = context.Now - node.Storage.Checks.GetValuesAge(context.Time.GetUtcNow());
    private TimeSpan _nextSuspects;
    private bool _isBusy;
    private bool _hasFoundDamage;

    public void Continue()
    {
        var now = context.Now;
        if (_suspects is null && now >= _nextSuspects && values.Damaged.TakeSuspects() is { } files)
        {
            _suspects = (new(), files);
            _hasFoundDamage = false;
        }
        if (now - _lastCheck >= node.Options.Log.CheckInterval) _all ??= new() { NextKey = node.Storage.Checks.NextKey };

        // Pause while many values await repair, to leave capacity for corruption found by reads, for which clients are waiting.
        if (_isBusy || (_suspects?.Scan ?? _all) is not { } scan || values.Damaged.Count > DamagedValues.MaxCount / 4) return;
        if (node.IsIndexDamaged || !_rate.HasCapacity(now)) return;
        _isBusy = true;
        var (only, spentBytes) = (_suspects?.Files, 0L);
        disk.Run(() => spentBytes = Advance(scan, only), () => OnStep(scan, spentBytes));
    }

    private long Advance(ValueScan scan, HashSet<int>? only)
    {
        try
        {
            return scan.Advance(node.View.State.View.Index, UpkeepDisk.PieceBytes, (version, value) => Check(version, value, only));
        }
        catch (ValueUnavailableException)
        {
            // An SSTable is corrupt. The scan continues after the repair.
            return 0;
        }
    }

    private long Check(KeyVersion version, ValueReference value, HashSet<int>? only)
    {
        if (only?.Contains(ValueFiles.GetNumber(values.Files.Healed.Resolve(value.Location))) == false) return 0;
        var buffer = BufferPool.Rent(value.Length);
        var problem = values.Files.Read(value.Location, value.Crc, buffer.AsSpan(0, value.Length));
        if (problem is null) values.Damaged.Lost.Remove(version);

        // Ignore a corrupt value that is no longer in use, because SSTables keep compacted versions until they are merged.
        var view = node.View.State.View;
        if (problem == ValueProblem.Damaged && (!view.Index.HasFiles || LostKey.IsInUse(view, version)))
        {
            _hasFoundDamage = true;
            _ = values.Damaged.Report(version);
        }

        BufferPool.Return(buffer);
        return Math.Max(value.Length, MinReadBytes);
    }

    private void OnStep(ValueScan scan, long spentBytes)
    {
        _isBusy = false;
        _rate.Spend(spentBytes);
        if (scan == _all) node.Storage.Checks.OnValuesCheckedBelow(scan.NextKey);
        if (!scan.IsFinished) return;
        if (scan == _all)
        {
            (_all, _lastCheck) = (null, context.Now);
            node.Storage.Checks.OnValuesChecked(context.Time.GetUtcNow());
            return;
        }

        // If no live value is corrupt, the corrupt one may be compacted and referenced only by the newest snapshot, so request a new
        // snapshot.
        (_suspects, _nextSuspects) = (null, context.Now + s_suspectPause);
        if (!_hasFoundDamage) context.Storage.Tell(ValuesMoved.Instance);
    }
}
