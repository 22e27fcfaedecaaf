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
/// Turns the commands of processors into outcomes before they reach the leader's log (docs/internals/state-machine.md, "Processors").
/// </summary>
/// <remarks>
/// A handler must read the state that its outcome will follow. So while a command waits, the gate holds all other proposals back. Once the
/// log is applied, the handlers run. Their outcomes are appended first, and the held proposals follow. Every log that has the outcomes
/// also has the same entries before them (Raft §5.3).
/// </remarks>
internal sealed class ProcessorGate(ActorHost context, Replica node, RaftCore core, HandlerThread thread, Action<Propose> append)
{
    /// <summary>No request and no duty waits for a proposal with this id.</summary>
    private const long NoRequest = long.MinValue;

    /// <summary>The commands stay here while they are evaluated. If there is none, the gate is open.</summary>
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

    /// <summary>Callers that give up leave their proposals here, so the limit of pending requests is not enough.</summary>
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

        // The times of leases change no key, and keep-alives wait for them.
        if ((_commands.Count == 0 && !isForProcessor) || payload is [_, (byte)CommandKind.LeaseTimes, ..])
        {
            append(proposal);
        }
        else if (isLevel || GiveUpCommand.Is(payload))
        {
            // A blocked state machine needs these entries in order to continue.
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

        // An outcome can be much larger than the command for which the leader has found room.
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

    /// <summary>Adds the proposals that this gate has refused to those of the core.</summary>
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
            // A member of an older release can only execute the commands itself.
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
