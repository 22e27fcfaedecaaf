using ActorQuorum.Actors.Startup;
using ActorQuorum.Configuration;
using ActorQuorum.Files;
using ActorQuorum.Hosting;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Snapshots;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>
/// Takes, sends, receives and exports snapshots, on its own disk thread and at a limited speed. The core decides who needs a snapshot and
/// whether a received one is installed.
/// </summary>
internal sealed partial class SnapshotActor : TurnActor
{
    private readonly SnapshotFiles _files;
    private readonly NodeContext _context;
    private readonly SnapshotDiskQueue _disk;
    private readonly IPeers _peers;
    private readonly SnapshotOptions _options;
    private readonly SnapshotContext _node;
    private readonly bool _isPersistent;
    private readonly ILogger _logger;

    public SnapshotActor(
        SnapshotFiles? files, IDiskThread disk, NodeContext context, IPeers peers, SnapshotOptions options,
        SnapshotContext node, ILogger logger, int turnLimit)
        : base(context.Environment, turnLimit)
    {
        // A node without a disk keeps no snapshots. It creates each one on demand.
        _isPersistent = files is not null;
        _files = files ?? new SnapshotFiles(new MemoryFiles(), "snapshots", node.ClusterId);
        _context = context;
        _disk = new(disk, context);
        _peers = peers;
        _options = options;
        _node = node;
        _logger = logger;
        _writeRate = new(options.RateBytes);
        _sendRate = new(options.RateBytes);
        _hashRate = new(options.RateBytes);
    }

    protected override void Handle(object message)
    {
        switch (message)
        {
            case TakeSnapshot(var capture, var metadata): BeginDraft(capture, metadata); break;
            case SendSnapshot request: OnSendSnapshot(request); break;
            case WithdrawSnapshot(var to): OnWithdrawn(to); break;
            case FromPeer(var from, SnapshotOffer offer): OnOffer(from, offer); break;
            case FromPeer(var from, SnapshotChunk chunk): OnChunk(from, chunk); break;
            case FromPeer(var from, SnapshotProgress progress): OnProgress(from, progress); break;
            case SnapshotDecided(var install): OnSnapshotDecided(install); break;
            case TrimLog(var trim): _disk.Run(trim, static () => { }); break;
            case ExportSnapshot(var request): OnExport(request); break;
            case CancelExport(var request): OnExportCancelled(request); break;
            case ExportEnded(var export): OnExportEnded(export); break;
            case HashState work: BeginHashing(work); break;
            case SnapshotDiskDone: _disk.OnJobCompleted(); break;
            case SnapshotTick: break;
            default: Unhandled(message); break;
        }
    }

    protected override void EndTurn()
    {
        ContinueWriting();
        ContinueSending();
        ContinueHashing();
        WatchIncoming();
        WatchExports();
        _context.AreSnapshotsBusy = _draft is not null || _transfers.Count > 0 || _queued.Count > 0
            || _incoming is not null || _hashJob is not null || _waiting.Count > 0 || _exports.Count > 0;
    }

    /// <summary>
    /// Runs on the disk thread. Whether this many bytes can be written without using the space that is reserved for the log.
    /// </summary>
    private bool HasRoom(long bytes) => LeavesFree(bytes, _node.ReserveBytes);

    private bool LeavesFree(long bytes, long reserveBytes) => _files.Files.GetFreeBytes(_files.Directory) - bytes >= reserveBytes;

    private string DescribeDiskFull(string path) =>
        $"the disk has no room for {path}, because {_node.ReserveBytes} bytes are reserved for the log; free some space";

    /// <summary>Deletes unused older snapshots. A node without a disk also deletes the newest one.</summary>
    private void CleanUp()
    {
        if (!_isPersistent && _transfers.Count == 0 && _queued.Count == 0 && _waiting.Count == 0) _files.DeleteNewest();
        _disk.Run(_files.DeleteOlder, static () => { });
    }
}

/// <summary>The information that the SnapshotActor needs about its node.</summary>
/// <remarks>The wall clock is used only for timestamps. <c>ReserveBytes</c> is the disk space kept free for the log.</remarks>
internal sealed record SnapshotContext(
    ulong ClusterId, string Name, KeyValues.IStateMachine Machine, Func<MemberId, string> NameOf, TimeProvider Clock, long ReserveBytes);
