using System.Collections.Immutable;
using ActorQuorum.KeyValues;

namespace ActorQuorum.Auth;

/// <param name="Name">The name.</param>
/// <param name="PasswordHash">The salted hash of the password. An empty hash matches no password.</param>
/// <param name="HasNoPassword">Whether the user was created without a password. If so, a password cannot be set later.</param>
/// <param name="Roles">The names of the roles, in ordinal order.</param>
/// <param name="CredentialRevision">The auth revision that created the user or changed the password.</param>
internal sealed record AuthUser(
    string Name, ReadOnlyMemory<byte> PasswordHash, bool HasNoPassword, ImmutableArray<string> Roles, long CredentialRevision)
{
    /// <summary>The name of the user that must exist while authentication is enabled.</summary>
    public const string Root = "root";

    public bool IsRoot => Roles.Contains(AuthRole.Root);

    /// <summary>The approximate memory usage. Role names are shared, so only their references are counted.</summary>
    public long SizeBytes => 250 + (2 * Name.Length) + PasswordHash.Length + (8 * Roles.Length);
}

/// <summary>A named set of permissions, which are sorted by key.</summary>
internal sealed record AuthRole(string Name, ImmutableArray<KeyPermission> Permissions)
{
    public long SizeBytes => 200 + (2 * Name.Length)
        + Permissions.Sum(permission => 100L + permission.Interval.Start.Length + permission.Interval.RangeEnd.Length);

    /// <summary>The name of the role with all permissions. This role can be granted without being added first.</summary>
    public const string Root = "root";
}

/// <summary>The access that a permission grants. The values match etcd's.</summary>
internal enum KeyAccess
{
    Read = 0,

    /// <summary>Allows puts and deletes.</summary>
    Write = 1,

    ReadWrite = 2,
}

internal readonly record struct KeyPermission(KeyAccess Access, KeyInterval Interval)
{
    public bool Allows(KeyAccess access) => Access == access || Access == KeyAccess.ReadWrite;

    public bool HasInterval(KeyInterval other) => CompareIntervals(Interval, other) == 0;

    public static int CompareIntervals(KeyInterval left, KeyInterval right) =>
        left.Start.Span.SequenceCompareTo(right.Start.Span) is not 0 and var order
            ? order
            : left.RangeEnd.Span.SequenceCompareTo(right.RangeEnd.Span);
}
