using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Files;
using Akka.Actor;

namespace ActorQuorum.Actors.Storage;

/// <content>Takes snapshots, and replaces the state when a leader's snapshot is installed.</content>
internal sealed partial class StorageActor
{
    /// <summary>
    /// The pause after a snapshot, as a multiple of the time that the snapshot took. This limits snapshots to 10% of the time.
    /// </summary>
    private const int PauseFactor = 9;

    /// <summary>Expensive transactions trigger a snapshot after this total time, because a restart would run them again.</summary>
    private static readonly TimeSpan s_maxWorkerTime = TimeSpan.FromSeconds(2);

    private readonly SnapshotTrigger _trigger = snapshots;

    /// <summary>The log position and membership as of the last applied entry.</summary>
    private SnapshotMetadata _metadata = snapshots.Start;
    private long _entriesSince;
    private long _bytesSince;
    private TimeSpan _workerTimeSince;
    private bool _isCapturing;
    private bool _isSnapshotRequested;
    private TimeSpan _notBefore;

    /// <summary>Whether the disk is nearly full, and a snapshot would be smaller than the log that it replaces.</summary>
    private bool WouldFreeDisk => _diskSpace != DiskSpace.Enough && _bytesSince > machine.SizeBytes;

    private void TrackApplied(Entry entry)
    {
        _metadata = _metadata.After([entry]);
        _entriesSince++;
        _bytesSince += entry.SizeBytes;
    }

    private void TakeSnapshotIfDue()
    {
        var isDue = _entriesSince >= _trigger.Options.Entries || _bytesSince >= _trigger.Options.SizeBytes || WouldFreeDisk
            || (_workerTimeSince >= s_maxWorkerTime && _entriesSince > 0);
        var canWait = context.Now < _notBefore && _bytesSince < _trigger.MaxBytes;
        if (_isCapturing || _stopped is not null || _metadata.Index == 0 || (!_isSnapshotRequested && (!isDue || canWait))) return;
        (_entriesSince, _bytesSince, _workerTimeSince) = (0, 0, TimeSpan.Zero);
        if (!_trigger.IsPersistent && !_isSnapshotRequested)
        {
            // A node without a disk keeps no snapshots. It creates one when a follower needs it.
            context.Election.Tell(new SnapshotTaken(_metadata.Index));
            return;
        }

        (_isCapturing, _isSnapshotRequested) = (true, false);
        context.Snapshots.Tell(new TakeSnapshot(machine.Capture(), _metadata));
    }

    private void OnSnapshotEnded(TimeSpan duration)
    {
        _isCapturing = false;
        _notBefore = context.Now + (duration * PauseFactor);
        TakeSnapshotIfDue();
    }

    private void Install(InstallState install)
    {
        Core.Invariant.Check(
            install.Metadata.Index > _appliedIndex,
            $"a snapshot up to {install.Metadata.Index} was installed after entry {_appliedIndex}");
        install.Restore.Install();

        // Drop the entries that are waiting to be applied, because the snapshot already includes their effects.
        _toApply.Clear();
        _nextEntryOffset = 0;
        _isCommandUnfinished = false;
        _metadata = install.Metadata;
        (_appliedIndex, _appliedTerm) = (install.Metadata.Index, install.Metadata.Term);
        (_entriesSince, _bytesSince, _workerTimeSince) = (0, 0, TimeSpan.Zero);
        context.Election.Tell(new SnapshotInstalled(install.Metadata));
        (tally.AppliedIndex, tally.AppliedTerm) = (_appliedIndex, _appliedTerm);
        PublishStateMetrics();
        ReportLeaseChanges();
        machine.Announce();
        context.Node.Tell(new StateInstalled(install.Metadata));
        SendReadyViews();
    }

    /// <summary>
    /// Deletes log segments covered by a snapshot. This runs on the snapshot disk thread so as not to delay log flushes.
    /// </summary>
    private void Trim()
    {
        if (log.TakeTrimJob() is { } trim) context.Snapshots.Tell(new TrimLog(trim));
    }
}

/// <summary>Decides when the StorageActor requests a snapshot.</summary>
/// <param name="Options">The settings for snapshots.</param>
/// <param name="Start">The log position and membership of the initial state.</param>
/// <param name="IsPersistent">Whether snapshots survive a restart.</param>
internal sealed record SnapshotTrigger(SnapshotOptions Options, SnapshotMetadata Start, bool IsPersistent)
{
    /// <summary>
    /// If the log grows by this many bytes, the next snapshot starts without the usual pause, because the log also occupies memory.
    /// </summary>
    public long MaxBytes { get; init; } = long.MaxValue;
}
