using ActorQuorum.Actors.Requests;
using ActorQuorum.Processors;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Actors;

/// <content>
/// Processor commands. The leader appends a command to the log only if every reachable member can apply it. Followers relay
/// the leader's decision.
/// </content>
internal sealed partial class NodeActor
{
    /// <summary>Null if the state machine has no processors.</summary>
    public ProcessorAvailability? Availability { get; init; }

    private void CheckProcessorsAsLeader(CoreStatus before, CoreStatus now)
    {
        if (now.Role == Role.Leader && (before.Role != Role.Leader || before.Term != now.Term))
            Availability?.Begin(GetConnectedMembers(), context.Now);
    }

    /// <summary>
    /// Returns whether a command can be appended to the log now. If not, fails the request, or defers it until every member has
    /// reported its processors.
    /// </summary>
    private bool TryAdmitCommand(Request request)
    {
        if (request.Processor is not { } processor || Availability is null) return true;
        if (Availability.Admits(processor, context.Now, out var rejection)) return true;
        if (rejection is null) _pending.Defer(request);
        else Fail(request, QuorumError.UnknownProcessor, rejection);
        return false;
    }

    /// <summary>Returns an error message if the command is still waiting for members to report their processors.</summary>
    private string? ExplainWait(Request request) =>
        request is { Stage: RequestStage.Waiting, Processor: { } processor } && view.Core.Leader == self
        && Availability?.GetPendingMembers(context.Now) is { Count: > 0 } awaited
            ? ProcessorRefusal.NoAnswer(processor, awaited)
            : null;

    private void OnProcessorsReply(MemberId from, ProcessorsReply reply)
    {
        if (view.Core.Leader == self && Availability?.RecordProcessors(from, reply.Number, reply.Names) == true) RouteWaiting();
    }
}
