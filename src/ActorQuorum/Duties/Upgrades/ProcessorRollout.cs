using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.Duties.Upgrades;

/// <summary>Lets the leader append a processor's command only if every reachable member can apply it.</summary>
internal sealed class ProcessorRollout(DutyContext context) : IDuty
{
    private readonly ProcessorAvailability _availability = new(
        context.Node.Store.Processors, context.Node.Options.Election.Timeout,
        (to, number) => context.Node.Peers.Send(to, new ProcessorsRequest(number)), context.Node.FirstNumber,
        new(context.Node.Logger, context.Node.Name, context.Node.NameOf));

    public void Handle(object message)
    {
        if (message is FromPeer(var asker, ProcessorsRequest(var number)))
            context.Node.Peers.Send(asker, new ProcessorsReply(number, context.Node.Store.Processors));
        if (!context.IsLeading) return;
        switch (message)
        {
            case Elected: _availability.Begin(context.MemberIds.Where(id => id != context.Node.Self), context.Now); break;
            case MemberAnswered(var member): _availability.RecordContact(member, context.Now); break;
            case PeerLost(var member): _availability.RecordDisconnect(member, context.Now); break;
            case FromPeer(var from, ProcessorsReply reply): _availability.RecordProcessors(from, reply.Number, reply.Names); break;
        }
    }

    /// <summary>A command waits until every member has reported its processors.</summary>
    public Hold? Admit(Request request) =>
        request.Processor is not { } processor || !context.IsLeading || _availability.Admits(processor, context.Now, out var rejection)
            ? null
            : new(
                QuorumError.UnknownProcessor,
                rejection ?? ProcessorRefusal.NoAnswer(processor, _availability.GetPendingMembers(context.Now)),
                CanWait: rejection is null);
}
