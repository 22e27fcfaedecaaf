using ActorQuorum.Actors.Storage;
using ActorQuorum.Snapshots;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Snapshots;

/// <content>Exports of snapshots. All waiting callers share the next snapshot, and the number of exports is limited.</content>
internal sealed partial class SnapshotActor
{
    /// <summary>The maximum number of callers that wait for a snapshot or read one.</summary>
    private const int MaxExports = 16;

    /// <summary>The maximum number of exported snapshots on disk or in memory, including superseded ones.</summary>
    private const int MaxExportedSnapshots = 2;

    /// <summary>How often to check whether the disk has room to keep a superseded snapshot that is still being read.</summary>
    private static readonly TimeSpan SpaceCheckPeriod = TimeSpan.FromSeconds(1);

    private readonly List<ExportRequest> _waiting = [];
    private readonly List<SnapshotExport> _exports = [];
    private TimeSpan _waitingSince;
    private TimeSpan _nextRoomCheck;

    private int ExportedSnapshotCount =>
        _exports.Select(export => export.Snapshot.Path).Distinct().Count() + (_draft is { Exports.Count: > 0 } ? 1 : 0);

    private void OnExport(ExportRequest request)
    {
        var callers = _waiting.Count + (_draft?.Exports.Count ?? 0) + _exports.Count;
        if (callers >= MaxExports)
        {
            request.Failed(QuorumError.Overloaded,
                $"overloaded: {callers} callers are already exporting a snapshot of {_node.Name}; retry later");
            return;
        }

        if (_waiting.Count == 0 && ExportedSnapshotCount >= MaxExportedSnapshots)
        {
            request.Failed(
                QuorumError.Overloaded, $"overloaded: {MaxExportedSnapshots} snapshots of {_node.Name} are being read; retry later");
            return;
        }

        // All waiting callers get the same snapshot, which is started after their requests arrived.
        if (_waiting.Count == 0) _waitingSince = _context.Now;
        _waiting.Add(request);
        _context.Storage.Tell(SnapshotRequested.Instance);
    }

    private void OnExportCancelled(ExportRequest request)
    {
        if (!_waiting.Remove(request)) _draft?.Exports.Remove(request);
    }

    private void BeginExport(ExportRequest request, SnapshotFile snapshot)
    {
        var export = new SnapshotExport(snapshot, _files.Open(snapshot), ended => _context.Snapshots.Tell(new ExportEnded(ended)));
        _exports.Add(export);
        request.Ready(export);
    }

    private void OnExportEnded(SnapshotExport export)
    {
        _exports.Remove(export);
        _files.Release(export.Snapshot);
        CleanUp();
    }

    private void WatchExports()
    {
        // A requested snapshot normally starts immediately, so a timeout means that the node has not applied any entries yet.
        if (_waiting.Count > 0 && _draft is null && _context.Now - _waitingSince > Timeout) FailWaiting();
        if (!HasSupersededExports || _context.Now < _nextRoomCheck) return;
        _nextRoomCheck = _context.Now + SpaceCheckPeriod;
        var hasRoom = true;
        _disk.Run(() => hasRoom = HasRoom(0), () =>
        {
            if (!hasRoom) CancelSupersededExports();
        });
    }

    private void FailWaiting()
    {
        foreach (var request in _waiting)
            request.Failed(QuorumError.TimedOut,
                $"{_node.Name} has not applied any entries yet; ask another member, or wait until this one has caught up");
        _waiting.Clear();
    }

    private bool HasSupersededExports => _exports.Exists(IsSuperseded);

    private bool IsSuperseded(SnapshotExport export) => export.Snapshot.Path != _files.Newest?.Path;

    /// <summary>Cancels the export of superseded snapshots when the disk is full, to free their space.</summary>
    private void CancelSupersededExports()
    {
        foreach (var export in _exports.FindAll(IsSuperseded))
        {
            if (export.Aborted.IsCancellationRequested) continue;
            _logger.LogWarning(
                "{Node} is cancelling the export of its snapshot up to entry {Index}, because the disk cannot hold both this snapshot "
                + "and a newer one. Free some space, and save the snapshot again.",
                _node.Name, export.Head.Index);
            export.Abort(
                $"the disk of {_node.Name} has no room for this snapshot and a newer one; free some space, and save the snapshot again");
        }
    }
}
