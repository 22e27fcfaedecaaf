using ActorQuorum.Actors.Shared;
using ActorQuorum.BackgroundTasks.Alarms;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Processors;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Storage;

/// <summary>
/// Makes <see cref="EntryApplier"/> wait for the leader's snapshot when this member must not compute its state from the log.
/// </summary>
/// <remarks>
/// That happens in two cases: the member's state has diverged, or a replay reaches a <i>legacy command</i>. A legacy command is a call of a
/// processor (a user's command handler) from before feature level 11. Its result is not in the log, and running a handler that has changed
/// since then could give a different result.
/// </remarks>
internal sealed class LeaderStateResync(
    ActorHost host, ReplicaView replica, WritableStorageStatus storageStatus, KeyValueStore store, SnapshotFiles? snapshotFiles,
    RevisionCheck revisions, ILogger logger, SnapshotTrigger snapshots)
{
    /// <summary>The index of the last legacy command that no snapshot has replaced yet, or zero.</summary>
    private long _lastLegacyIndex = replica.LastProcessIndex;

    private bool _isWaiting;

    /// <summary>
    /// Whether a snapshot can come: this node is not the leader, and has no problem that keeps it from catching up.
    /// </summary>
    private bool CanGetLeaderSnapshot =>
        replica.Core.Leader != replica.Self && !replica.CannotCatchUp;

    /// <summary>Whether applying must pause, so that the member does not advance beyond the snapshot that it has requested.</summary>
    public bool IsWaiting => _isWaiting;

    /// <summary>
    /// Stops waiting if no snapshot can come, for example because this node has become the leader. It then runs its legacy commands itself.
    /// </summary>
    public void StopWaitingIfFutile()
    {
        if (_isWaiting && !storageStatus.NeedsReplacementState && !CanGetLeaderSnapshot) WaitForSnapshot(0);
    }

    /// <summary>Pauses applying until the leader's snapshot has replaced this member's diverged state.</summary>
    public void Repair(long appliedIndex)
    {
        storageStatus.NeedsReplacementState = true;
        WaitForSnapshot(appliedIndex);
    }

    /// <summary>Returns true, and requests a snapshot, if the entry is a legacy command that this follower is about to replay.</summary>
    public bool TryRequestSnapshotInsteadOf(Entry command)
    {
        if (command.Index > replica.RecoveredIndex || !ProcessFields.Is(command.Payload.Span) || !CanGetLeaderSnapshot)
            return false;
        logger.LogInformation(
            "{Node} is copying the leader's state, to avoid running old processor commands again with handlers that may have changed",
            replica.Name);
        WaitForSnapshot(Math.Max(command.Index, replica.Core.CommitIndex));
        return true;
    }

    /// <summary>Records the last legacy command, which a member that was behind receives from the leader's log.</summary>
    public void OnCommandApplied(Entry command)
    {
        if (store.Level < FeatureLevel.Outcomes && ProcessFields.Is(command.Payload.Span))
            _lastLegacyIndex = Math.Max(_lastLegacyIndex, command.Index);
    }

    /// <summary>
    /// Removes the legacy commands from the log, once the replay is over and the cluster has reached feature level 11 (<c>Outcomes</c>),
    /// after which no new ones are written. A member that lacks those entries then gets a snapshot instead of running them.
    /// </summary>
    public void DropLegacyCommands(long index)
    {
        if (_lastLegacyIndex == 0 || store.Level < FeatureLevel.Outcomes || index < replica.ReplayEnd) return;
        var last = Math.Min(_lastLegacyIndex, index);
        _lastLegacyIndex = 0;
        host.Election.Tell(new EntryUnusable(last));
        if (snapshotFiles is null) host.Election.Tell(new SnapshotTaken(index));
        else snapshots.RequireCovering(last);
    }

    public void OnInstalled()
    {
        if (_isWaiting) revisions.Reset();
        _isWaiting = false;
        if (!storageStatus.NeedsReplacementState) return;
        storageStatus.NeedsReplacementState = false;
        host.Node.Tell(new StateRepaired());
    }

    /// <summary>
    /// Has the MaintenanceActor request a snapshot that covers <paramref name="index"/>, by storing the index where its value repair looks
    /// for it. Zero cancels the request.
    /// </summary>
    private void WaitForSnapshot(long index)
    {
        _isWaiting = index > 0;
        store.Values!.RepairQueue.Lost.WantedSnapshotIndex = index;
        host.Maintenance.Tell(NodeTick.Instance);
    }
}
