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
/// Asks for the leader's snapshot when this member must not apply entries itself. That happens if its state is wrong, and for
/// <i>bare</i> commands: those of processors from before feature level 11, whose outcome is not in the log.
/// </summary>
internal sealed class StateCopy(ActorHost context, Replica node, SnapshotTrigger snapshots)
{
    /// <summary>The last bare command that no snapshot has replaced yet, or zero.</summary>
    private long _bareIndex = node.Storage.LastProcessIndex;

    private bool _isWaiting;

    /// <summary>Whether the leader has a state that this node can install.</summary>
    private bool CanCopy => node.View.Core.Leader is var leader && leader != node.Self
        && !(node.GetSupportedLevel(leader) < FeatureLevel.ValueFiles) && node.View.Problems.Find(ProblemKind.CannotCatchUp) is null;

    /// <summary>Whether applying must wait for the leader's snapshot. It would otherwise get past that snapshot.</summary>
    public bool IsWaiting => _isWaiting;

    /// <summary>Lets the node execute its bare commands after all, for example because it has become the leader.</summary>
    public void EndUselessWait()
    {
        if (_isWaiting && !node.View.NeedsOtherState && !CanCopy) Want(0);
    }

    public void Repair(long appliedIndex)
    {
        node.View.NeedsOtherState = true;
        Want(appliedIndex);
    }

    /// <summary>A follower does not replay a bare command, because its handler may have changed with the restart.</summary>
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

    /// <summary>Once no more bare commands can follow, they leave the log. Members that lack them then get a snapshot.</summary>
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
