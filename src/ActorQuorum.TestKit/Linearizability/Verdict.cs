namespace ActorQuorum.TestKit.Linearizability;

/// <summary>The result of a check.</summary>
public enum Verdict
{
    /// <summary>The history is linearizable: some sequential order of the operations produces the observed answers.</summary>
    Linearizable,

    /// <summary>The history is not linearizable.</summary>
    NotLinearizable,

    /// <summary>The search reached its step limit without a result.</summary>
    GivenUp,
}
