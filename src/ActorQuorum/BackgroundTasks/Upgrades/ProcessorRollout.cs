using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.BackgroundTasks.Upgrades;

/// <summary>
/// The background task that makes deploying processors (user-defined command handlers) safe. The leader admits a processor's command only
/// if every reachable member has that processor, and each member responds to the leader's polls with its list.
/// </summary>
/// <remarks>
/// From <see cref="FeatureLevel.Outcomes"/> on, the leader runs a handler and replicates its result. Below that level, every member runs
/// the handler itself, so a handler that changes during the upgrade makes the members diverge. A member that detects this reports an empty
/// list, which makes the older leader reject processor commands until the upgrade is complete.
/// </remarks>
internal sealed class ProcessorRollout(BackgroundTaskContext context) : IBackgroundTask
{
    private static readonly Hold s_awaitsUpgrade = new(
        QuorumError.UpgradeNeeded, "a handler produces different results than on the older members; finish the upgrade", CanWait: false);

    private readonly ProcessorAvailability _availability = new(
        context.Replica.Store.Processors, context.Replica.Options.Election.Timeout,
        (to, number) => context.Replica.Peers.Send(to, new ProcessorsRequest(number)), context.Replica.FirstRequestId,
        context.Replica.Logger, context.Replica.Name, context.Replica.NameOf);

    private (MemberId Sender, long Number) _lastPoll;
    private bool _hasChangedHandlers;

    public void Tick()
    {
        var replica = context.Replica;

        // A handler counts as changed if this node has run processor commands (LastConditionIndex) and has then diverged from a leader of
        // an older release. That holds until the feature level rises.
        var hasChangedHandlers = context.State.View.Level < FeatureLevel.Outcomes
            && (_hasChangedHandlers || (replica.View.LastConditionIndex > 0 && replica.IsDivergent && replica.HasOlderLeader));
        if (hasChangedHandlers == _hasChangedHandlers) return;
        _hasChangedHandlers = hasChangedHandlers;
        if (!_lastPoll.Sender.IsNone) SendProcessorList();
        if (hasChangedHandlers) ReportChangedHandlers(replica);
        else replica.View.Problems.Clear(ProblemKind.ProcessorChanged);
    }

    public void Handle(object message)
    {
        if (message is FromPeer(var sender, ProcessorsRequest(var number)))
        {
            _lastPoll = (sender, number);
            SendProcessorList();
        }

        if (!context.IsLeading) return;
        switch (message)
        {
            case Elected: _availability.Begin(context.MemberIds.Where(id => id != context.Replica.Self), context.Now); break;
            case MemberResponded(var member): _availability.RecordContact(member, context.Now); break;
            case PeerLost(var member): _availability.RecordDisconnect(member, context.Now); break;
            case FromPeer(var from, ProcessorsReply reply): _availability.RecordProcessors(from, reply.Number, reply.Names); break;
        }
    }

    /// <summary>
    /// Returns null to admit a request. A processor command waits until every reachable member has reported its processors, and is rejected
    /// if one of them lacks the processor.
    /// </summary>
    public Hold? Admit(Request request)
    {
        if (request.Processor is not { } processor) return null;
        if (_hasChangedHandlers && context.State.View.Level < FeatureLevel.Outcomes) return s_awaitsUpgrade;
        var now = context.Now;
        if (!context.IsLeading || _availability.Admits(processor, now, out var rejection)) return null;
        return new(
            QuorumError.UnknownProcessor,
            rejection ?? ProcessorRejection.NoResponse(processor, _availability.GetPendingMembers(now)),
            CanWait: rejection is null);
    }

    private static void ReportChangedHandlers(Replica replica)
    {
        var problem = new NodeProblem(
            ProblemKind.ProcessorChanged,
            $"A handler on {replica.Name} produces different results than on the leader, which runs an older release, "
            + "so all processor commands are rejected.",
            "Wait until this member serves clients again, and then finish the upgrade.");
        replica.View.Problems.Set(problem);
    }

    private void SendProcessorList() => context.Replica.Peers.Send(
        _lastPoll.Sender, new ProcessorsReply(_lastPoll.Number, _hasChangedHandlers ? [] : context.Replica.Store.Processors));
}
