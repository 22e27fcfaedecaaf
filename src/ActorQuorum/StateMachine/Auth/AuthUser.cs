using System.Collections.Immutable;
using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Auth;

/// <summary>A user in the replicated <see cref="AuthState"/>, as in etcd's role-based access control.</summary>
/// <param name="Name">The name.</param>
/// <param name="PasswordHash">The salted hash of the password. An empty hash matches no password.</param>
/// <param name="HasNoPassword">Whether the user was created without a password. If so, a password cannot be set later.</param>
/// <param name="Roles">The names of the roles, in ordinal order.</param>
/// <param name="CredentialRevision">The auth revision that created the user or changed the password.</param>
internal sealed record AuthUser(
    string Name, ReadOnlyMemory<byte> PasswordHash, bool HasNoPassword, ImmutableSortedSet<string> Roles, long CredentialRevision)
{
    /// <summary>The name of the user that must exist while authentication is enabled.</summary>
    public const string Root = "root";

    public static ImmutableSortedSet<string> NoRoles { get; } = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>How often the user has logged out of the web page. A page's token is valid only while this number is unchanged.</summary>
    public long Logouts { get; init; }

    public bool IsRoot => Roles.Contains(AuthRole.Root);

    /// <summary>The approximate memory usage. Role names are shared, so only their references are counted.</summary>
    public long SizeBytes => 250 + (2 * Name.Length) + PasswordHash.Length + (8 * Roles.Count);

    public Caller ToCaller() => new(CallerKind.User, Name, CredentialRevision);
}
