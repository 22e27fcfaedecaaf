using System.Collections.Immutable;
using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Auth;

/// <summary>
/// A role in etcd's role-based access control: a named set of permissions, sorted by key. Roles are part of the replicated
/// <see cref="AuthState"/>.
/// </summary>
internal sealed record AuthRole(string Name)
{
    /// <summary>The name of the role with all permissions. This role can be granted without being added first.</summary>
    public const string Root = "root";

    private static readonly Comparer<KeyPermission> s_order =
        Comparer<KeyPermission>.Create(static (left, right) => left.Interval.CompareTo(right.Interval));

    /// <summary>Restores a role from its sorted permissions.</summary>
    public AuthRole(string name, ImmutableList<KeyPermission> permissions)
        : this(name)
    {
        Permissions = permissions;
        SizeBytes += permissions.Sum(Measure);
        MayHaveDuplicates = permissions.Zip(permissions.Skip(1), s_order.Compare).Contains(0);
    }

    public ImmutableList<KeyPermission> Permissions { get; private init; } = [];

    /// <summary>The approximate memory usage, assuming 200 bytes of overhead for the role and 100 for each permission.</summary>
    public long SizeBytes { get; private init; } = 200 + (2 * Name.Length);

    /// <summary>Whether several permissions can have the same interval, which only an import from etcd causes.</summary>
    private bool MayHaveDuplicates { get; }

    /// <summary>Adds a permission, which replaces those for the same interval.</summary>
    public AuthRole With(KeyPermission permission)
    {
        var role = Without(permission.Interval);

        // Members compare the order of the permissions, so every release must order duplicates with the same unstable sort.
        var permissions = MayHaveDuplicates
            ? [.. ImmutableArray.CreateRange(role.Permissions).Add(permission).Sort(s_order)]
            : role.Permissions.Insert(~role.Permissions.BinarySearch(permission, s_order), permission);
        return role with { Permissions = permissions, SizeBytes = role.SizeBytes + Measure(permission) };
    }

    /// <summary>Removes the permissions for exactly this interval.</summary>
    public AuthRole Without(KeyInterval interval)
    {
        var (role, probe) = (this, new KeyPermission(default, interval));
        while (role.Permissions.BinarySearch(probe, s_order) is >= 0 and var index)
            role = role with { Permissions = role.Permissions.RemoveAt(index), SizeBytes = role.SizeBytes - Measure(probe) };
        return role;
    }

    private static long Measure(KeyPermission permission) => 100L + permission.Interval.Start.Length + permission.Interval.RangeEnd.Length;
}
