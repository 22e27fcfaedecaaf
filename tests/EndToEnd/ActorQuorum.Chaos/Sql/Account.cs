using Akka.Actor;
using Akka.Persistence;

namespace ActorQuorum.Chaos.Sql;

internal sealed record Deposited(int Amount);

/// <summary>A persistent actor that deposits each amount that it receives, and replies with its new balance.</summary>
internal sealed class Account : ReceivePersistentActor
{
    private long _balance;

    public Account(string id)
    {
        PersistenceId = id;
        Recover<Deposited>(deposited => _balance += deposited.Amount);
        Command<int>(amount => Persist(new Deposited(amount), _ => Sender.Tell(_balance += amount)));
    }

    public override string PersistenceId { get; }
}
