namespace ActorQuorum.TestKit.Linearizability;

/// <summary>The former name of <see cref="PartialLinearization"/>.</summary>
[Obsolete("Use PartialLinearization.", DiagnosticId = Obsoletion.Id)]
public sealed record PartialOrder(string Initial, IReadOnlyList<PartialOrderStep> Steps)
{
    public string Final => Steps.Count > 0 ? Steps[^1].State : Initial;

    public static implicit operator PartialOrder(PartialLinearization order) => new(order.Initial, [.. order.Steps]);
}

/// <summary>The former name of <see cref="PartialLinearizationStep"/>.</summary>
[Obsolete("Use PartialLinearizationStep.", DiagnosticId = Obsoletion.Id)]
public sealed record PartialOrderStep(ShownOperation Operation, string State)
{
    public static implicit operator PartialOrderStep(PartialLinearizationStep step) => new(step.Operation, step.State);
}
