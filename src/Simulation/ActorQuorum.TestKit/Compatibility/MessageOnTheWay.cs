namespace ActorQuorum.TestKit.Network;

/// <summary>The former name of <see cref="MessageInTransit"/>.</summary>
[Obsolete("Use MessageInTransit.", DiagnosticId = Obsoletion.Id)]
public readonly record struct MessageOnTheWay(string From, string To, string Kind)
{
    public static implicit operator MessageOnTheWay(MessageInTransit message) => new(message.From, message.To, message.Kind);
}
