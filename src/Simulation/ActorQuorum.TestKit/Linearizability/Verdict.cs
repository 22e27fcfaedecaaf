namespace ActorQuorum.TestKit.Linearizability;

/// <summary>The verdict of the <see cref="LinearizabilityChecker"/> on a history.</summary>
public enum Verdict
{
    /// <summary>The history is linearizable: some sequential order of the operations produces the observed responses.</summary>
    Linearizable,

    /// <summary>The history is not linearizable.</summary>
    NotLinearizable,

    /// <summary>The search reached its step limit without a result.</summary>
    GivenUp,
}
