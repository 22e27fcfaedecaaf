namespace ActorQuorum;

/// <summary>
/// Obsolete overloads that keep source code compiling when it passes the argument <c>patience</c>, which is called <c>timeout</c> in the
/// node's own methods. The compiler prefers those methods for all other calls.
/// </summary>
public static class FormerNodeParameters
{
    [Obsolete("Rename the argument patience to timeout.", DiagnosticId = Obsoletion.Id)]
    public static Task<bool> HandOverAsync(this QuorumNode node, TimeSpan patience) => node.HandOverAsync(timeout: patience);

    [Obsolete("Rename the argument patience to timeout.", DiagnosticId = Obsoletion.Id)]
    public static Task<IReadOnlyList<MemberInfo>> AttachAsync(
        this IMembershipNode node, IReadOnlyCollection<MemberContact> newcomers, TimeSpan? patience,
        CancellationToken cancellationToken = default) => node.AttachAsync(newcomers, timeout: patience, cancellationToken);
}
