namespace ActorQuorum.TestKit.Linearizability;

/// <summary>The shortest prefix of a history that cannot be linearized.</summary>
public sealed record Counterexample
{
    /// <summary>The key that the operations access; null if the model has no keys.</summary>
    public required string? Key { get; init; }

    /// <summary>The operations on <see cref="Key"/> in the prefix, in call order.</summary>
    public required IReadOnlyList<ShownOperation> Operations { get; init; }

    /// <summary>The operation whose return is the last event of the prefix. That return makes the history non-linearizable.</summary>
    public required ShownOperation Last { get; init; }

    /// <summary>The operation that could not be linearized. This is usually the same operation as <see cref="Last"/>.</summary>
    public required ShownOperation Unplaced { get; init; }

    /// <summary>A sample of the partial linearizations that got furthest, each with a different final state.</summary>
    public required IReadOnlyList<PartialLinearization> FurthestOrders { get; init; }

    /// <summary>Whether every shorter prefix is known to be linearizable. False if a search reached the step limit.</summary>
    public required bool IsShortest { get; init; }
}

/// <summary>An operation as it appears in a report.</summary>
/// <param name="Number">The operation's one-based position in the prefix, in call order.</param>
/// <param name="Client">The client.</param>
/// <param name="Text">The request, followed by the response if the operation returned within the prefix.</param>
/// <param name="CallTime">The time of the call.</param>
/// <param name="ReturnTime">The time of the return; null if the operation never returned.</param>
/// <param name="CallEvent">The zero-based position of the call among the events of the prefix.</param>
/// <param name="ReturnEvent">The position of the return; null if the operation was still running at the end of the prefix.</param>
public sealed record ShownOperation(int Number, int Client, string Text, long CallTime, long? ReturnTime, int CallEvent, int? ReturnEvent);

/// <summary>A partial linearization: a legal sequence that contains only some of the operations.</summary>
/// <param name="Initial">The initial state.</param>
/// <param name="Steps">The operations, in the order in which they take effect.</param>
public sealed record PartialLinearization(string Initial, IReadOnlyList<PartialLinearizationStep> Steps)
{
    /// <summary>The final state, in which none of the remaining operations is legal.</summary>
    public string Final => Steps.Count == 0 ? Initial : Steps[^1].State;
}

/// <summary>One step of a partial linearization.</summary>
/// <param name="Operation">The operation.</param>
/// <param name="State">The state after the operation.</param>
public sealed record PartialLinearizationStep(ShownOperation Operation, string State);
