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
/// Reads the values from the disk at a limited rate, to find damage while other members still have intact copies. It reads all of them
/// once per <c>storage.check-interval</c>, and the values of a single file as soon as damage was found there.
/// After a restart, it continues where it was.
/// </summary>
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
            (_suspects, _hasFoundDamage) = ((new(), files), false);
        if (now - _lastCheck >= node.Options.Log.CheckInterval) _all ??= new() { NextKey = node.Storage.Checks.NextKey };

        // Leave room for the reports of reads, which someone is waiting for.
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
            // An index file is damaged. The scan continues after the repair.
            return 0;
        }
    }

    private long Check(KeyVersion version, ValueReference value, HashSet<int>? only)
    {
        if (only?.Contains(ValueFiles.GetNumber(values.Files.Healed.Resolve(value.Location))) == false) return 0;
        var buffer = BufferPool.Rent(value.Length);
        var problem = values.Files.Read(value.Location, value.Crc, buffer.AsSpan(0, value.Length));
        if (problem is null) values.Damaged.Lost.Remove(version);

        // Index files keep compacted versions until they are merged.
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

        // If no value in use is damaged, it may be a compacted one that only the newest snapshot still refers to.
        (_suspects, _nextSuspects) = (null, context.Now + s_suspectPause);
        if (!_hasFoundDamage) context.Storage.Tell(ValuesMoved.Instance);
    }
}
