namespace ActorQuorum.TestKit.Network;

/// <summary>
/// A message between two simulated nodes, as it is passed to a test's rule for dropping, delaying or duplicating messages.
/// </summary>
/// <param name="From">The sender's name.</param>
/// <param name="To">The receiver's name.</param>
/// <param name="Kind">The type of the message, such as AppendEntries, RequestVote, Heartbeat or Forward.</param>
public readonly record struct MessageInTransit(string From, string To, string Kind);
