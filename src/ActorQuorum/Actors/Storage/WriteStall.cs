using ActorQuorum.Actors.Shared;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Storage;

/// <summary>
/// Tells <see cref="EntryApplier"/> when it must stop applying entries (a write stall) because of the key index, an LSM tree: the memtables
/// are full, there are too many layers, or the index is corrupt.
/// </summary>
/// <remarks>
/// An ordinary merge backlog causes no stall, because reads wait for entries to be applied. The leader throttles writers to the speed of a
/// quorum instead, and the limits here only protect a member that is slower than that quorum.
/// </remarks>
internal sealed class WriteStall(
    ActorHost host, ReplicaView replica, MemberHealthView health, KeyValueStore store, long maxMemtableBytes, ILogger logger,
    SnapshotTrigger snapshots)
{
    private const int MaxLayers = 96;

    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(250);

    private TimeSpan _retryAt;
    private string? _loggedFailure;

    public bool MustWait => host.Now < _retryAt || IsMemoryFull || HasTooManyLayers || AwaitsSnapshot;

    /// <summary>Whether the memtables have reached their limit while a snapshot is still flushing earlier ones.</summary>
    private bool IsMemoryFull => snapshots.IsCapturing && replica.State.View.Index.WaitingBytes >= maxMemtableBytes;

    /// <summary>
    /// Whether merges must catch up first. If they are blocked by a full disk, applying continues, because only the deletes and compactions
    /// in the log can free space.
    /// </summary>
    private bool HasTooManyLayers =>
        replica.State.View.Index.Older.All.Length >= MaxLayers && !replica.IsIndexCorrupt
        && !replica.IsMaintenanceBlocked;

    /// <summary>
    /// Whether this follower has requested a snapshot to replace its corrupt index, and so must not apply entries beyond that snapshot.
    /// </summary>
    private bool AwaitsSnapshot =>
        replica.NeedsFullSnapshot && replica.IsIndexCorrupt && replica.Core.Leader != replica.Self
        && !health.ReportsCorruptIndex(replica.Core.Leader);

    /// <summary>
    /// Called after each run of the apply loop. If a command could not read the index, this pauses applying briefly, and logs the cause
    /// once.
    /// </summary>
    public void OnSliceApplied()
    {
        if (store.Current.IndexFailure?.Message is not { } failure) return;
        _retryAt = host.Now + s_retryPause;
        if (failure == _loggedFailure) return;
        _loggedFailure = failure;
        logger.LogWarning("{Node} cannot apply its next write, and keeps trying. {Cause}", replica.Name, failure);
    }
}
