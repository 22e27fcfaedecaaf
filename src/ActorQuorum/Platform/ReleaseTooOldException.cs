namespace ActorQuorum.Platform;

/// <summary>
/// Thrown when this release cannot apply a committed entry. The other members apply it, so the node must stop. Otherwise its state
/// would differ from theirs.
/// </summary>
internal sealed class ReleaseTooOldException(long index, string problem, int supportedLevel) : Exception(
    $"entry {index} of the log {problem}, but this release of ActorQuorum supports only feature level {supportedLevel}; "
    + "start the node with the same release as the other members");
