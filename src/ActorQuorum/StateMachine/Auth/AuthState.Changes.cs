using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Auth;

// Applies changes to the replicated users and roles, following etcd's rules. A change with no effect does not increment the revision.
internal sealed partial class AuthState
{
    /// <summary>Returns the new state, or this instance if the change has no effect or is rejected.</summary>
    public AuthState Apply(AuthChange change, out Rejection? rejection)
    {
        var (next, reason) = change.Kind switch
        {
            AuthChange.Types.Kind.Enable => Enable(change.Secret.Memory),
            AuthChange.Types.Kind.Disable => (IsEnabled ? With(isEnabled: false) : this, null),
            AuthChange.Types.Kind.AddUser => AddUser(change),
            AuthChange.Types.Kind.DeleteUser => DeleteUser(change.User),
            AuthChange.Types.Kind.SetPassword => SetPassword(change.User, change.Secret.Memory),
            AuthChange.Types.Kind.GrantRole => GrantRole(change.User, change.Role),
            AuthChange.Types.Kind.RevokeRole => RevokeRole(change.User, change.Role),
            AuthChange.Types.Kind.AddRole => AddRole(change.Role),
            AuthChange.Types.Kind.DeleteRole => DeleteRole(change.Role),
            AuthChange.Types.Kind.GrantPermission => GrantPermission(change.Role, change.Permission),
            AuthChange.Types.Kind.RevokePermission => RevokePermission(change.Role, change.Permission),
            AuthChange.Types.Kind.SetTokenKey => (TokenKey.IsEmpty ? WithTokenKey(change.Secret.Memory) : this, null),
            _ => Rejected(Rejection.UnknownCommand),
        };
        rejection = reason;
        return next;
    }

    private static AuthUser WithoutRole(AuthUser user, string role) => user with { Roles = user.Roles.Remove(role) };

    public static bool IsValidInterval(KeyInterval interval) =>
        !interval.Start.IsEmpty
        && (interval.IsSingle || interval.IsOpen || interval.Start.Span.SequenceCompareTo(interval.RangeEnd.Span) < 0);

    private (AuthState, Rejection?) Rejected(Rejection rejection) => (this, rejection);

    /// <summary>Returns a copy with the given changes and the next auth revision.</summary>
    private AuthState With(
        bool? isEnabled = null,
        ImmutableSortedDictionary<string, AuthUser>? users = null,
        ImmutableSortedDictionary<string, AuthRole>? roles = null) =>
        new(isEnabled ?? IsEnabled, Revision + 1, TokenKey, users ?? Users, roles ?? Roles);

    private (AuthState, Rejection?) Enable(ReadOnlyMemory<byte> tokenKey) =>
        IsEnabled ? (this, null)
        : !Users.TryGetValue(AuthUser.Root, out var root) ? Rejected(AuthRejection.NoRootUser)
        : !root.IsRoot ? Rejected(AuthRejection.NoRootRole)
        : (new(isEnabled: true, Revision, tokenKey, Users, Roles), null);

    private (AuthState, Rejection?) AddUser(AuthChange change)
    {
        if (change.User.Length == 0) return Rejected(AuthRejection.NoUser);
        if (Users.ContainsKey(change.User)) return Rejected(AuthRejection.UserExists);
        var user = new AuthUser(change.User, change.NoPassword ? default : change.Secret.Memory, change.NoPassword, [], Revision + 1);
        return (With(users: Users.Add(user.Name, user)), null);
    }

    private (AuthState, Rejection?) DeleteUser(string name) =>
        IsEnabled && name == AuthUser.Root ? Rejected(AuthRejection.BadManagement)
        : !Users.ContainsKey(name) ? Rejected(AuthRejection.UserNotFound)
        : (With(users: Users.Remove(name)), null);

    private (AuthState, Rejection?) SetPassword(string name, ReadOnlyMemory<byte> hash)
    {
        if (!Users.TryGetValue(name, out var user)) return Rejected(AuthRejection.UserNotFound);
        var updated = user with { PasswordHash = user.HasNoPassword ? default : hash, CredentialRevision = Revision + 1 };
        return (With(users: Users.SetItem(name, updated)), null);
    }

    private (AuthState, Rejection?) GrantRole(string name, string role)
    {
        if (!Users.TryGetValue(name, out var user)) return Rejected(AuthRejection.UserNotFound);
        if (role != AuthRole.Root && !Roles.ContainsKey(role)) return Rejected(AuthRejection.RoleNotFound);
        if (user.Roles.Contains(role)) return (this, null);
        return (With(users: Users.SetItem(name, user with { Roles = user.Roles.Add(role).Sort(StringComparer.Ordinal) })), null);
    }

    private (AuthState, Rejection?) RevokeRole(string name, string role)
    {
        if (IsEnabled && name == AuthUser.Root && role == AuthRole.Root) return Rejected(AuthRejection.BadManagement);
        if (!Users.TryGetValue(name, out var user)) return Rejected(AuthRejection.UserNotFound);
        if (!user.Roles.Contains(role)) return Rejected(AuthRejection.RoleNotGranted);
        return (With(users: Users.SetItem(name, WithoutRole(user, role))), null);
    }

    private (AuthState, Rejection?) AddRole(string name) =>
        name.Length == 0 ? Rejected(AuthRejection.NoRole)
        : Roles.ContainsKey(name) ? Rejected(AuthRejection.RoleExists)
        : (With(roles: Roles.Add(name, new(name, []))), null);

    private (AuthState, Rejection?) DeleteRole(string name)
    {
        if (IsEnabled && name == AuthRole.Root) return Rejected(AuthRejection.BadManagement);
        if (!Roles.ContainsKey(name)) return Rejected(AuthRejection.RoleNotFound);
        var holders = Users.Values
            .Where(user => user.Roles.Contains(name))
            .Select(user => KeyValuePair.Create(user.Name, WithoutRole(user, name)));
        return (With(users: Users.SetItems(holders), roles: Roles.Remove(name)), null);
    }

    private (AuthState, Rejection?) GrantPermission(string name, StoredPermission? stored)
    {
        if (stored is null) return Rejected(AuthRejection.NoPermission);
        var permission = ToPermission(stored);
        if (!IsValidInterval(permission.Interval)) return Rejected(AuthRejection.BadManagement);
        if (!Roles.TryGetValue(name, out var role)) return Rejected(AuthRejection.RoleNotFound);
        var permissions = role.Permissions.RemoveAll(old => old.HasInterval(permission.Interval)).Add(permission)
            .Sort((left, right) => KeyPermission.CompareIntervals(left.Interval, right.Interval));
        return (With(roles: Roles.SetItem(name, role with { Permissions = permissions })), null);
    }

    private (AuthState, Rejection?) RevokePermission(string name, StoredPermission? stored)
    {
        if (!Roles.TryGetValue(name, out var role)) return Rejected(AuthRejection.RoleNotFound);
        var interval = ToPermission(stored ?? new()).Interval;
        var permissions = role.Permissions.RemoveAll(old => old.HasInterval(interval));
        return permissions.Length == role.Permissions.Length
            ? Rejected(AuthRejection.PermissionNotGranted)
            : (With(roles: Roles.SetItem(name, role with { Permissions = permissions })), null);
    }
}
