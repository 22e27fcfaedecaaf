namespace ActorQuorum.Voting;

/// <summary>The reason why a node left the broadcast election without being asked to.</summary>
public enum VotingEnd
{
    /// <summary>The node is not part of a majority, and is configured to stop in that case.</summary>
    NoMajority,

    /// <summary>Another live node has the same name.</summary>
    NameTaken,
}

/// <summary>Thrown when a node leaves the broadcast election without being asked to.</summary>
public sealed class VotingEndedException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="end">The reason.</param>
    /// <param name="message">A message that explains what happened and what to do.</param>
    public VotingEndedException(VotingEnd end, string message)
        : base(message) => End = end;

    /// <summary>The reason.</summary>
    public VotingEnd End { get; }
}
