using System.Collections.Immutable;

namespace ActorQuorum.StateMachine.Auth;

/// <summary>
/// A role in etcd's role-based access control: a named set of permissions, sorted by key. Roles are part of the replicated
/// <see cref="AuthState"/>.
/// </summary>
internal sealed record AuthRole(string Name, ImmutableArray<KeyPermission> Permissions)
{
    /// <summary>The approximate memory usage, assuming 200 bytes of overhead for the role and 100 for each permission.</summary>
    public long SizeBytes => 200 + (2 * Name.Length)
        + Permissions.Sum(permission => 100L + permission.Interval.Start.Length + permission.Interval.RangeEnd.Length);

    /// <summary>The name of the role with all permissions. This role can be granted without being added first.</summary>
    public const string Root = "root";
}
