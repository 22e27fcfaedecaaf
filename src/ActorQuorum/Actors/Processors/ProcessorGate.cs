using ActorQuorum.Actors.Shared;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;
using Akka.Actor;

namespace ActorQuorum.Actors.Processors;

/// <summary>
/// Sits between the <see cref="ElectionActor"/>'s proposals and the leader's log. It runs each command for a processor (a user's command
/// handler) on the leader, and appends the command's <i>outcome</i> (its writes and result) to the log.
/// </summary>
/// <remarks>
/// A handler must read exactly the state to which its outcome will be applied, so:
/// <list type="number">
/// <item>When a processor command arrives, the gate holds back other proposals.</item>
/// <item>When the whole log is applied, an <see cref="ProcessorEvaluation"/> runs the handlers.</item>
/// <item>Their outcomes are appended first, and the held proposals follow.</item>
/// </list>
/// By Raft's Log Matching property (§5.3), every log that contains the outcomes has the same entries before them
/// (docs/internals/state-machine.md, "Processors").
/// </remarks>
internal sealed class ProcessorGate(
    ActorHost host, ReplicaView replica, LimitOptions limits, WriteDeduplicator deduplicator, ProcessorSet processors,
    RaftCore core, HandlerThread thread, Action<Propose> append)
{
    /// <summary>The request ID of a proposal for which nothing waits.</summary>
    private const long NoRequest = long.MinValue;

    /// <summary>
    /// The processor commands that are waiting or being evaluated. While it is empty, other proposals pass straight through.
    /// </summary>
    private readonly Queue<(Propose Proposal, TimeSpan AddedAt)> _commands = new();

    private readonly List<Propose> _held = [];
    private readonly List<Refused> _rejected = [];
    private readonly ProcessorBatchLinger _linger = new(host);
    private long _sizeBytes;
    private long _term;

    /// <summary>The last entry that the handlers must see.</summary>
    private long _readIndex;

    private bool _isEvaluating;

    /// <summary>
    /// Whether nothing has been appended since the running evaluation began. Otherwise its outcomes are stale, and are discarded.
    /// </summary>
    private bool _isCurrent;

    /// <summary>
    /// Whether the gate holds too many bytes. The limit on pending requests is not enough, because cancelled requests leave their proposals
    /// here.
    /// </summary>
    private bool IsFull => _sizeBytes > limits.PendingSizeBytes * core.Membership.Members.Length;

    private bool MayAppend => core.AcceptsProposals && core.Term == _term;

    public void Add(Propose proposal)
    {
        var payload = proposal.Payload.Span;
        var isFeatureLevel = proposal.Kind != EntryKind.Command;
        var isForProcessor = !isFeatureLevel && ProcessFields.Is(payload);
        if (_commands.Count == 0 && isForProcessor)
        {
            _term = core.Term;
            _readIndex = core.Log.LastIndex;
        }

        // Updates of lease TTLs bypass the gate, because they change no key and keep-alives wait for them.
        if ((_commands.Count == 0 && !isForProcessor) || payload is [_, (byte)CommandKind.LeaseTimes, ..])
        {
            append(proposal);
        }
        else if (isFeatureLevel || DiscardValuesCommand.Is(payload))
        {
            // These two kinds of entries are never held, because the state machine may be blocked until they arrive: a feature level entry
            // (which enables a newer log format), and a discard command (which drops lost values). Append them at once, after the proposals
            // held so far.
            Hold(proposal);
            AppendHeld();
        }
        else if (IsFull)
        {
            _rejected.Add(new(proposal.RequestId, IsOverloaded: true));
        }
        else if (isForProcessor)
        {
            _sizeBytes += GetSizeBytes(proposal);
            _commands.Enqueue((proposal, host.Now));
        }
        else
        {
            Hold(proposal);
        }
    }

    /// <summary>Starts the next evaluation if it can. Call this before the core ends its turn.</summary>
    public void Continue()
    {
        var isApplied = replica.State.AppliedIndex >= _readIndex;

        // Wait briefly for more commands to fill the batch, unless other proposals are being held up.
        var isReady = isApplied && (!_linger.ShouldWait(_commands.Count) || _held.Count > 0);
        if (_commands.Count == 0) return;

        // Reject the commands if this node can no longer append in their term. Also reject them when disk space is low, because admission
        // control saw only the command, and its outcome can be much larger.
        if (!MayAppend || replica.DiskSpace != DiskSpace.Enough)
        {
            while (_commands.Count > 0) _rejected.Add(new(DequeueCommand().RequestId));
        }
        else if (!_isEvaluating)
        {
            while (_commands.TryPeek(out var oldest) && host.Now - oldest.AddedAt > limits.RequestTimeout)
                _rejected.Add(new(DequeueCommand().RequestId, IsOverloaded: true));
            if (_commands.Count > 0 && isReady) Evaluate();
        }

        if (_commands.Count == 0) AppendHeld();
    }

    public void OnEvaluated(ProcessorEvaluation evaluation)
    {
        _isEvaluating = false;
        if (!_isCurrent || !MayAppend) return;

        // The first command needs data that cannot be read now. Reject it, so that it does not block the others.
        if (evaluation.Count == 0) _rejected.Add(new(DequeueCommand().RequestId));
        else AppendOutcomes(evaluation);
        AppendHeld();
    }

    /// <summary>Moves the proposals that this gate has rejected to the Raft core's list of rejections.</summary>
    public void MoveRejectionsTo(List<Refused> rejected)
    {
        rejected.AddRange(_rejected);
        _rejected.Clear();
    }

    private static int GetSizeBytes(Propose proposal) => Entry.OverheadBytes + proposal.Payload.Length;

    private void Evaluate()
    {
        var state = replica.State;
        _isEvaluating = true;
        _isCurrent = true;
        var commands = _commands.Take(ProcessorEvaluation.MaxCommands).Select(command => command.Proposal.Payload);
        thread.Add(new ProcessorEvaluation(host, replica, limits, deduplicator, processors, thread, state, [.. commands]));
    }

    private void AppendOutcomes(ProcessorEvaluation evaluation)
    {
        foreach (var part in evaluation.Parts) append(new(NoRequest, part) { IsExemptFromLimit = true });
        var requestIds = new long[evaluation.Count];
        for (var position = 0; position < requestIds.Length; position++) requestIds[position] = DequeueCommand().RequestId;
        host.Storage.Tell(new OutcomesAppended(core.Log.LastIndex, core.Term, requestIds));
        _linger.OnAppended(requestIds.Length);
    }

    private void Hold(Propose proposal)
    {
        _sizeBytes += GetSizeBytes(proposal);
        _held.Add(proposal);
    }

    private void AppendHeld()
    {
        foreach (var proposal in _held)
        {
            _sizeBytes -= GetSizeBytes(proposal);
            append(proposal);
        }

        _held.Clear();
        _readIndex = core.Log.LastIndex;
        _isCurrent = false;
    }

    private Propose DequeueCommand()
    {
        var proposal = _commands.Dequeue().Proposal;
        _sizeBytes -= GetSizeBytes(proposal);
        return proposal;
    }
}
