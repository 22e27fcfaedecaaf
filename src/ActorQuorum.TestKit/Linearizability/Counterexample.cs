namespace ActorQuorum.TestKit.Linearizability;

/// <summary>Shows why a history is not linearizable: its shortest prefix of calls and returns that no order can explain.</summary>
public sealed record Counterexample
{
    /// <summary>The key that the operations access; null if the model has no keys.</summary>
    public required string? Key { get; init; }

    /// <summary>The operations of the prefix with this key, in the order of their calls.</summary>
    public required IReadOnlyList<ShownOperation> Operations { get; init; }

    /// <summary>The operation whose return ends the prefix. Before it, there was still a valid order.</summary>
    public required ShownOperation Last { get; init; }

    /// <summary>The operation that the longest partial orders could not include. Usually the last one.</summary>
    public required ShownOperation Unplaced { get; init; }

    /// <summary>Some of the longest partial orders, each with a different final state.</summary>
    public required IReadOnlyList<PartialOrder> FurthestOrders { get; init; }

    /// <summary>Whether every shorter prefix has a valid order. False if a search was stopped early.</summary>
    public required bool IsShortest { get; init; }
}

/// <summary>An operation as it appears in a report.</summary>
/// <param name="Number">The operation's one-based position in the prefix, in call order.</param>
/// <param name="Client">The client.</param>
/// <param name="Text">The request and the answer, if it is known in the prefix.</param>
/// <param name="CallTime">The time of the call.</param>
/// <param name="ReturnTime">The time of the return; null if there was none.</param>
/// <param name="CallEvent">The zero-based position of the call among the events of the prefix.</param>
/// <param name="ReturnEvent">The position of the return; null if the operation was still running at the end of the prefix.</param>
public sealed record ShownOperation(int Number, int Client, string Text, long CallTime, long? ReturnTime, int CallEvent, int? ReturnEvent);

/// <summary>An order that explains some of the operations.</summary>
/// <param name="Initial">The initial state.</param>
/// <param name="Steps">The operations in this order.</param>
public sealed record PartialOrder(string Initial, IReadOnlyList<PartialOrderStep> Steps)
{
    /// <summary>The final state, in which none of the remaining operations is legal.</summary>
    public string Final => Steps.Count == 0 ? Initial : Steps[^1].State;
}

/// <summary>An operation in a partial order.</summary>
/// <param name="Operation">The operation.</param>
/// <param name="State">The state after it.</param>
public sealed record PartialOrderStep(ShownOperation Operation, string State);
