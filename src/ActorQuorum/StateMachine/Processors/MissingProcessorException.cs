namespace ActorQuorum.StateMachine.Processors;

/// <summary>
/// Thrown when the log contains a command for a processor (a user-defined command handler) that this node does not have. The other members
/// apply the command, so this node must stop, or its state would diverge from theirs.
/// </summary>
internal sealed class MissingProcessorException(string name, long index) : Exception(
    $"entry {index} of the log needs the processor '{name}', which this application does not have; "
    + "start the node with the same build as the other members");
