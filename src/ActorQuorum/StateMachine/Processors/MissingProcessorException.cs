namespace ActorQuorum.StateMachine.Processors;

/// <summary>
/// Thrown when the log contains a command for a processor that this node does not have. The other members apply the command, so the node
/// must stop. Otherwise its state would differ from theirs.
/// </summary>
internal sealed class MissingProcessorException(string name, long index) : Exception(
    $"entry {index} of the log needs the processor '{name}', which this application does not have; "
    + "start the node with the same build as the other members");
