using ActorQuorum.Remoting.Messages;
using Akka.Actor;

namespace ActorQuorum.Actors.Shared;

/// <summary>
/// The base class of a node's actors, which process their mailboxes in batches called <i>turns</i>. In a turn, the actor handles the queued
/// messages up to a limit, and then performs their combined side effects in <see cref="EndTurn"/>, such as one disk write for all of them
/// (group commit). An exception stops the whole node.
/// </summary>
internal abstract class TurnActor(ActorHost host, int turnLimit) : ActorBase
{
    private readonly ActorCell _cell = (ActorCell)Context;
    private int _remainingInTurn;

    protected ActorHost Host => host;

    protected abstract void Handle(object message);

    /// <summary>Performs the side effects of the messages that were handled in this turn.</summary>
    protected virtual void EndTurn()
    {
    }

    /// <summary>Returns the number of items in a message that carries several, and 1 for any other message.</summary>
    protected virtual int CountItems(object message) => 1;

    /// <summary>Counts one item of a multi-item message toward the turn's limit. Returns false if the limit is reached.</summary>
    protected bool TryExtendTurn()
    {
        if (_remainingInTurn == 1) return false;
        _remainingInTurn--;
        return true;
    }

    protected sealed override bool Receive(object message)
    {
        if (host.Lifetime.HasEnded) return true;
        try
        {
            if (_remainingInTurn == 0)
                _remainingInTurn = host.LimitTurn?.Invoke(_cell.NumberOfMessages + CountItems(message)) ?? turnLimit;
            Handle(message);
            if (--_remainingInTurn > 0 && _cell.HasMessages) return true;
            _remainingInTurn = 0;
            EndTurn();
        }
        catch (Exception cause)
        {
            // Fail-stop: no other actor of the node handles another message. Akka's supervision would act too late.
            host.Lifetime.Fail(cause);
        }

        return true;
    }

    /// <summary>Ignores unknown messages from other nodes. Any other unknown message is a bug.</summary>
    protected sealed override void Unhandled(object message)
    {
        if (message is not (IFromWire or IgnoredMessage))
            throw new InvalidOperationException($"{GetType().Name} cannot handle {message.GetType().Name}");
    }
}
