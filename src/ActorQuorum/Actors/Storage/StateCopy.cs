using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Duties.Alarms;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Operations;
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
internal sealed class StateCopy(ActorHost context, Replica node, SnapshotTrigger snapshots)
{
    /// <summary>The index of the last legacy command that no snapshot has replaced yet, or zero.</summary>
    private long _bareIndex = node.Storage.LastProcessIndex;

    private bool _isWaiting;

    /// <summary>Whether the leader has a state that this node can install.</summary>
    private bool CanCopy => node.View.Core.Leader is var leader && leader != node.Self
        && !(node.GetSupportedLevel(leader) < FeatureLevel.ValueFiles) && node.View.Problems.Find(ProblemKind.CannotCatchUp) is null;

    /// <summary>Whether applying must pause, so that the member does not advance beyond the snapshot that it has requested.</summary>
    public bool IsWaiting => _isWaiting;

    /// <summary>
    /// Stops waiting if no snapshot can come, for example because this node has become the leader. It then runs its legacy commands itself.
    /// </summary>
    public void EndUselessWait()
    {
        if (_isWaiting && !node.View.NeedsOtherState && !CanCopy) Want(0);
    }

    public void Repair(long appliedIndex)
    {
        node.View.NeedsOtherState = true;
        Want(appliedIndex);
    }

    /// <summary>Returns true, and requests a snapshot, if the entry is a legacy command that this follower is about to replay.</summary>
    public bool IsWantedInsteadOf(Entry command)
    {
        if (command.Index > node.Storage.RecoveredIndex || !ProcessFields.Is(command.Payload.Span) || !CanCopy) return false;
        node.StorageLogger.LogInformation(
            "{Node} is copying the leader's state, to avoid running old processor commands again with handlers that may have changed",
            node.Name);
        Want(Math.Max(command.Index, node.View.Core.CommitIndex));
        return true;
    }

    public void OnCommandApplied(Entry command)
    {
        if (node.Store.Level >= FeatureLevel.Outcomes) return;
        var isBare = ProcessFields.Is(command.Payload.Span);
        if (isBare) _bareIndex = Math.Max(_bareIndex, command.Index);
        if (isBare || (_bareIndex > 0 && IsConditionalWrite(command))) node.View.LastConditionIndex = command.Index;
    }

    /// <summary>Removes the legacy commands from the log once no more can follow. Members that lack them then get a snapshot.</summary>
    public void DropBareCommands(long index)
    {
        if (_bareIndex == 0 || node.Store.Level < FeatureLevel.Outcomes || index < node.ReplayEnd) return;
        var last = Math.Min(_bareIndex, index);
        _bareIndex = 0;
        context.Election.Tell(new EntryUnusable(last));
        if (node.Snapshots is null) context.Election.Tell(new SnapshotTaken(index));
        else snapshots.Need(last);
    }

    public void OnInstalled()
    {
        if (_isWaiting) node.Revisions.Forget();
        _isWaiting = false;
        if (!node.View.NeedsOtherState) return;
        node.View.NeedsOtherState = false;
        context.Node.Tell(new StateRepaired());
    }

    private static bool IsConditionalWrite(Entry command) =>
        Command.TryDecode(command.Payload, out var kind, out var request) && kind == CommandKind.Txn
        && TxnFields.Parse(request, out var txn) is null && !txn.IsReadOnly;

    private void Want(long index)
    {
        _isWaiting = index > 0;
        node.Store.Values!.Damaged.Lost.WantedSnapshotIndex = index;
        context.Upkeep.Tell(NodeTick.Instance);
    }
}
