using System.Collections.Immutable;
using ActorQuorum.Configuration;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Processors;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.BackgroundTasks.Upgrades;

/// <summary>
/// The background task that makes deploying processors (user-defined command handlers) safe. The leader admits a processor's command only
/// if every reachable member has that processor, and each member responds to the leader's polls with its list.
/// </summary>
internal sealed class ProcessorRollout(
    BackgroundTaskContext context, ElectionOptions electionOptions, ImmutableArray<string> processorNames, IPeers peers,
    ILogger logger) : IBackgroundTask, IAdmissionCheck
{
    private readonly ProcessorAvailability _availability = new(
        processorNames, electionOptions.Timeout,
        (to, number) => peers.Send(to, new ProcessorsRequest(number)), context.Replica.FirstRequestId,
        logger, context.Name, context.NameOf);

    public void Handle(object message)
    {
        if (message is FromPeer(var sender, ProcessorsRequest(var number)))
            peers.Send(sender, new ProcessorsReply(number, processorNames));
        if (!context.IsLeading) return;
        switch (message)
        {
            case Elected: _availability.Begin(context.OtherMemberIds, context.Now); break;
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
        var now = context.Now;
        if (!context.IsLeading || _availability.Admits(processor, now, out var rejection)) return null;
        return new(
            QuorumError.UnknownProcessor,
            rejection ?? ProcessorRejection.NoResponse(processor, _availability.GetPendingMembers(now)),
            CanWait: rejection is null);
    }
}
