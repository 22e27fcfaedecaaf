namespace ActorQuorum;

/// <summary>A health problem that a running member reports, with its remedy (docs/reference/problems.md).</summary>
/// <param name="Member">The member that reports the problem.</param>
/// <param name="Kind">A fixed name, such as <c>lost-values</c> or <c>starting</c>. Later releases can add names.</param>
/// <param name="Description">A sentence that names the member and the problem.</param>
/// <param name="Remedy">Advice for the operator.</param>
public sealed record MemberProblem(MemberId Member, string Kind, string Description, string Remedy)
{
    /// <summary>Whether the member still serves all requests despite the problem.</summary>
    public bool IsWarning { get; init; }

    /// <summary>Returns the description, followed by the remedy.</summary>
    public override string ToString() => $"{Description} {Remedy}";
}
