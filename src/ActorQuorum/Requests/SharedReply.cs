using System.Collections.Immutable;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Requests;

/// <summary>A reply target that passes one response on to several clients, whose requests were combined into one.</summary>
internal sealed class SharedReply(ImmutableArray<IReplyTo> clients) : IReplyTo
{
    public void Respond(CommandResult result)
    {
        foreach (var client in clients) client.Respond(result);
    }

    public void RespondFrom(KeyValueView view)
    {
        foreach (var client in clients) client.RespondFrom(view);
    }

    public void Fail(QuorumError error, string message)
    {
        foreach (var client in clients) client.Fail(error, message);
    }
}
