using ActorQuorum.Commands;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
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
/// <item>When the whole log is applied, an <see cref="Evaluation"/> runs the handlers.</item>
/// <item>Their outcomes are appended first, and the held proposals follow.</item>
/// </list>
/// By Raft's Log Matching property (§5.3), every log that contains the outcomes has the same entries before them
/// (docs/internals/state-machine.md, "Processors").
/// </remarks>
internal sealed class ProcessorGate(ActorHost context, Replica node, RaftCore core, HandlerThread thread, Action<Propose> append)
{
    /// <summary>The request ID of a proposal for which nothing waits.</summary>
    private const long NoRequest = long.MinValue;

    /// <summary>
    /// The processor commands that are waiting or being evaluated. While it is empty, other proposals pass straight through.
    /// </summary>
    private readonly Queue<(Propose Proposal, TimeSpan AddedAt)> _commands = new();

    private readonly List<Propose> _held = [];
    private readonly List<Refused> _refused = [];
    private readonly ReturningCallers _callers = new(context);
    private long _sizeBytes;
    private long _term;

    /// <summary>The last entry that the handlers must see.</summary>
    private long _readIndex;

    private bool _isEvaluating;

    /// <summary>Whether the running evaluation still reads the state at the end of the log.</summary>
    private bool _isCurrent;

    /// <summary>
    /// Whether the gate holds too many bytes. The limit on pending requests is not enough, because cancelled requests leave their proposals
    /// here.
    /// </summary>
    private bool IsFull => _sizeBytes > node.Options.Limits.PendingSizeBytes * core.Membership.Members.Length;

    private bool MayAppend => core.AcceptsProposals && core.Term == _term;

    public void Add(Propose proposal)
    {
        var payload = proposal.Payload.Span;
        var isLevel = proposal.Kind != EntryKind.Command;
        var isForProcessor = !isLevel && ProcessFields.Is(payload);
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
        else if (isLevel || GiveUpCommand.Is(payload))
        {
            // A blocked state machine needs feature level entries and discard commands in order to continue, so append them immediately.
            Hold(proposal);
            AppendHeld();
        }
        else if (IsFull)
        {
            _refused.Add(new(proposal.RequestId, IsOverloaded: true));
        }
        else if (isForProcessor)
        {
            _sizeBytes += Measure(proposal);
            _commands.Enqueue((proposal, context.Now));
        }
        else
        {
            Hold(proposal);
        }
    }

    /// <summary>Starts the next evaluation if it can. Call this before the core ends its turn.</summary>
    public void Continue()
    {
        var isApplied = node.View.State.AppliedIndex >= _readIndex;
        var isReady = isApplied && (!_callers.AreAwaited(_commands.Count) || _held.Count > 0);
        if (_commands.Count == 0) return;

        // Reject the commands when disk space is low too, because an outcome can be much larger than the command that was admitted.
        if (!MayAppend || node.View.DiskSpace != DiskSpace.Enough)
        {
            while (_commands.Count > 0) _refused.Add(new(Take().RequestId));
        }
        else if (!_isEvaluating)
        {
            while (_commands.TryPeek(out var oldest) && context.Now - oldest.AddedAt > node.Options.Limits.RequestTimeout)
                _refused.Add(new(Take().RequestId, IsOverloaded: true));
            if (_commands.Count > 0 && isReady) Evaluate();
        }

        if (_commands.Count == 0) AppendHeld();
    }

    public void OnEvaluated(Evaluation evaluation)
    {
        _isEvaluating = false;
        if (!_isCurrent || !MayAppend) return;
        if (evaluation.Count == 0) _refused.Add(new(Take().RequestId));
        else AppendOutcomes(evaluation);
        AppendHeld();
    }

    /// <summary>Moves the proposals that this gate has rejected to the Raft core's list of rejections.</summary>
    public void MoveRefusalsTo(List<Refused> refused)
    {
        refused.AddRange(_refused);
        _refused.Clear();
    }

    private static int Measure(Propose proposal) => Entry.OverheadBytes + proposal.Payload.Length;

    private void Evaluate()
    {
        var state = node.View.State;
        if (state.View.Level < FeatureLevel.Outcomes)
        {
            // Append the commands themselves, because a member of an older release cannot apply outcomes.
            while (_commands.Count > 0) append(Take());
            return;
        }

        _isEvaluating = true;
        _isCurrent = true;
        var commands = _commands.Take(Evaluation.MaxCommands).Select(command => command.Proposal.Payload);
        thread.Add(new Evaluation(context, node, thread, state, [.. commands]) { WaitingSince = _commands.Peek().AddedAt });
    }

    private void AppendOutcomes(Evaluation evaluation)
    {
        foreach (var part in evaluation.Parts) append(new(NoRequest, part) { IsExemptFromLimit = true });
        var requestIds = new long[evaluation.Count];
        for (var position = 0; position < requestIds.Length; position++) requestIds[position] = Take().RequestId;
        context.Storage.Tell(new OutcomesAppended(core.Log.LastIndex, core.Term, requestIds));
        _callers.OnAppended(requestIds.Length);
    }

    private void Hold(Propose proposal)
    {
        _sizeBytes += Measure(proposal);
        _held.Add(proposal);
    }

    private void AppendHeld()
    {
        foreach (var proposal in _held)
        {
            _sizeBytes -= Measure(proposal);
            append(proposal);
        }

        _held.Clear();
        _readIndex = core.Log.LastIndex;
        _isCurrent = false;
    }

    private Propose Take()
    {
        var proposal = _commands.Dequeue().Proposal;
        _sizeBytes -= Measure(proposal);
        return proposal;
    }
}
