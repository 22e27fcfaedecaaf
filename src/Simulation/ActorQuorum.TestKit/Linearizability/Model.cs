namespace ActorQuorum.TestKit.Linearizability;

/// <summary>
/// The sequential specification against which a concurrent history is checked: an initial state, and the response and next state
/// for each operation. States are immutable, so <see cref="Step"/> returns a new state.
/// </summary>
/// <typeparam name="TState">The type of states.</typeparam>
/// <typeparam name="TInput">The type of requests.</typeparam>
/// <typeparam name="TOutput">The type of responses.</typeparam>
public abstract class Model<TState, TInput, TOutput>
    where TInput : notnull
{
    /// <summary>The initial state.</summary>
    public abstract TState Initial { get; }

    /// <summary>Compares two states. Without value equality, the check is still correct but slow.</summary>
    public virtual IEqualityComparer<TState> StateComparer => EqualityComparer<TState>.Default;

    /// <summary>
    /// Checks whether an operation can have this outcome in this state, and returns the next state. Any response is possible if the outcome
    /// is unknown (<see cref="Outcome{TOutput}.Admits"/>). The result must depend only on the arguments.
    /// </summary>
    /// <param name="state">The current state.</param>
    /// <param name="input">The request.</param>
    /// <param name="outcome">The response, if it is known.</param>
    /// <returns>Whether the response is possible, and the next state if it is.</returns>
    public abstract (bool IsLegal, TState Next) Step(TState state, TInput input, Outcome<TOutput> outcome);

    /// <summary>
    /// Returns whether an operation with this outcome never changes the state. This speeds up the search, which linearizes read-only
    /// operations as soon as they are legal. Returning false is always safe. Never return true if the state can change.
    /// </summary>
    /// <param name="input">The request.</param>
    /// <param name="outcome">The response, if it is known.</param>
    public virtual bool IsReadOnly(TInput input, Outcome<TOutput> outcome) => false;

    /// <summary>
    /// Returns the key by which the history is partitioned, or null to check the history as a whole. Each partition starts from
    /// <see cref="Initial"/> and is checked separately (P-compositionality, Horn and Kroening 2015).
    /// </summary>
    /// <param name="input">The request.</param>
    public virtual object? KeyOf(TInput input) => null;

    /// <summary>Returns a human-readable description of an operation.</summary>
    /// <param name="input">The request.</param>
    /// <param name="outcome">The response, if it is known.</param>
    public virtual string Describe(TInput input, Outcome<TOutput> outcome) => $"{input} → {outcome}";

    /// <summary>Returns a human-readable description of a state.</summary>
    /// <param name="state">The state.</param>
    public virtual string DescribeState(TState state) => state?.ToString() ?? "null";
}
