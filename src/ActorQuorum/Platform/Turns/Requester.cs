namespace ActorQuorum.Platform.Turns;

/// <summary>The client on whose behalf a read runs. A read that needs a thread reports here where its time went.</summary>
internal abstract class Requester
{
    /// <summary>Requesters with equal connections share their turns. Null stands for the node's own program.</summary>
    public abstract object? Connection { get; }

    /// <summary>The time that reads have waited for their turn.</summary>
    public TimeSpan Queued { get; set; }

    /// <summary>The time that reads have run on their threads.</summary>
    public TimeSpan Worked { get; set; }
}
