namespace ActorQuorum.Requests;

/// <summary>Why a node instance is shutting down, expressed as the errors that pending requests receive.</summary>
/// <param name="Error">The error for requests that had no effect.</param>
/// <param name="Text">The message for requests that had no effect.</param>
/// <param name="UnknownOutcomeText">The message for requests whose outcome is unknown.</param>
internal sealed record ShutdownReason(QuorumError Error, string Text, string UnknownOutcomeText)
{
    public static ShutdownReason Stop { get; } = new(
        QuorumError.Stopped, "the node is stopping; use another member",
        "the node stopped before it responded; read the data before you retry");

    /// <summary>The node leaves its cluster and continues alone.</summary>
    public static ShutdownReason Solo { get; } = new(
        QuorumError.NoLeader, "the node is leaving its cluster; retry in a moment",
        "the node left its cluster before it responded; the old cluster may or may not have applied the request: "
        + "read the data before you retry");

    /// <summary>The node starts again from its data directory, without its old state in memory.</summary>
    public static ShutdownReason Reload { get; } = new(
        QuorumError.NoLeader, "the node is reloading its data; retry in a moment, or use another member",
        "the node restarted to reload its data before it responded; read the data before you retry");

    /// <summary>The node deletes its data and starts again.</summary>
    public static ShutdownReason Reset { get; } = new(
        QuorumError.NoLeader, "the node is being reset; retry in a moment",
        "the node was reset before it responded, and its data is deleted");
}
