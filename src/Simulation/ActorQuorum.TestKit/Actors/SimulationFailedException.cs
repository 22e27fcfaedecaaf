namespace ActorQuorum.TestKit;

/// <summary>Thrown when an actor simulation fails. The message contains the seed to replay and the most recent events.</summary>
public sealed class SimulationFailedException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="seed">The seed of the simulation.</param>
    /// <param name="message">What happened.</param>
    /// <param name="cause">The inner exception, if any.</param>
    public SimulationFailedException(long seed, string message, Exception? cause = null)
        : base(message, cause) => Seed = seed;

    /// <summary>The seed that replays the failure.</summary>
    public long Seed { get; }

    /// <summary>The message without the seed and the events.</summary>
    internal string? Description { get; init; }
}
