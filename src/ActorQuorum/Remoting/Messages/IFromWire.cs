namespace ActorQuorum.Remoting.Messages;

/// <summary>A message from another member. Mailboxes count these messages so that the transport can apply backpressure.</summary>
internal interface IFromWire
{
    int SizeBytes { get; }
}
