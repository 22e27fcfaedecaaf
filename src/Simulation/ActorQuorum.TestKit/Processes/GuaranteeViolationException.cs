namespace ActorQuorum.TestKit;

/// <summary>Thrown when a simulated cluster violates a guarantee: an invariant, liveness or linearizability.</summary>
public sealed class GuaranteeViolationException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="guarantee">The name of the guarantee. For an invariant, this is its class name.</param>
    /// <param name="message">The details of the violation.</param>
    public GuaranteeViolationException(string guarantee, string message)
        : base($"{guarantee}: {message}") => Guarantee = guarantee;

    /// <summary>The guarantee that was violated.</summary>
    public string Guarantee { get; }
}
