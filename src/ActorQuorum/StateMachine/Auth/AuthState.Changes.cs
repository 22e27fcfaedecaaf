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
            AuthChange.Types.Kind.LogOut => LogOut(change.User),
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
        long addedBytes = 0,
        bool? isEnabled = null,
        ImmutableSortedDictionary<string, AuthUser>? users = null,
        ImmutableSortedDictionary<string, AuthRole>? roles = null,
        RoleHolders? holders = null) =>
        new(isEnabled ?? IsEnabled, Revision + 1, TokenKey, users ?? Users, roles ?? Roles, SizeBytes + addedBytes)
        {
            Holders = holders ?? Holders,
        };

    private AuthState WithUser(AuthUser user, RoleHolders? holders = null) => With(
        user.SizeBytes - (Users.GetValueOrDefault(user.Name)?.SizeBytes ?? 0), users: Users.SetItem(user.Name, user), holders: holders);

    private AuthState WithRole(AuthRole role) =>
        With(role.SizeBytes - (Roles.GetValueOrDefault(role.Name)?.SizeBytes ?? 0), roles: Roles.SetItem(role.Name, role));

    private (AuthState, Rejection?) Enable(ReadOnlyMemory<byte> tokenKey) =>
        IsEnabled ? (this, null)
        : !Users.TryGetValue(AuthUser.Root, out var root) ? Rejected(AuthRejection.NoRootUser)
        : !root.IsRoot ? Rejected(AuthRejection.NoRootRole)
        : (new(isEnabled: true, Revision, tokenKey, Users, Roles, SizeBytes) { Holders = Holders }, null);

    private (AuthState, Rejection?) AddUser(AuthChange change)
    {
        if (change.User.Length == 0) return Rejected(AuthRejection.NoUser);
        if (Users.ContainsKey(change.User)) return Rejected(AuthRejection.UserExists);
        var hash = change.NoPassword ? default : change.Secret.Memory;
        return (WithUser(new(change.User, hash, change.NoPassword, AuthUser.NoRoles, Revision + 1)), null);
    }

    private (AuthState, Rejection?) DeleteUser(string name) =>
        IsEnabled && name == AuthUser.Root ? Rejected(AuthRejection.BadManagement)
        : !Users.TryGetValue(name, out var user) ? Rejected(AuthRejection.UserNotFound)
        : (With(-user.SizeBytes, users: Users.Remove(name), holders: Holders.Without(name, user.Roles)), null);

    private (AuthState, Rejection?) SetPassword(string name, ReadOnlyMemory<byte> hash)
    {
        if (!Users.TryGetValue(name, out var user)) return Rejected(AuthRejection.UserNotFound);
        var updated = user with { PasswordHash = user.HasNoPassword ? default : hash, CredentialRevision = Revision + 1 };
        return (WithUser(updated), null);
    }

    private (AuthState, Rejection?) LogOut(string name) => Users.TryGetValue(name, out var user)
        ? (WithUser(user with { Logouts = user.Logouts + 1 }), null)
        : Rejected(AuthRejection.UserNotFound);

    private (AuthState, Rejection?) GrantRole(string name, string role)
    {
        if (!Users.TryGetValue(name, out var user)) return Rejected(AuthRejection.UserNotFound);
        if (role != AuthRole.Root && !Roles.ContainsKey(role)) return Rejected(AuthRejection.RoleNotFound);
        if (user.Roles.Contains(role)) return (this, null);
        return (WithUser(user with { Roles = user.Roles.Add(role) }, Holders.With(name, [role])), null);
    }

    private (AuthState, Rejection?) RevokeRole(string name, string role)
    {
        if (IsEnabled && name == AuthUser.Root && role == AuthRole.Root) return Rejected(AuthRejection.BadManagement);
        if (!Users.TryGetValue(name, out var user)) return Rejected(AuthRejection.UserNotFound);
        if (!user.Roles.Contains(role)) return Rejected(AuthRejection.RoleNotGranted);
        return (WithUser(WithoutRole(user, role), Holders.Without(name, [role])), null);
    }

    private (AuthState, Rejection?) AddRole(string name) =>
        name.Length == 0 ? Rejected(AuthRejection.NoRole)
        : Roles.ContainsKey(name) ? Rejected(AuthRejection.RoleExists)
        : (WithRole(new(name)), null);

    private (AuthState, Rejection?) DeleteRole(string name)
    {
        if (IsEnabled && name == AuthRole.Root) return Rejected(AuthRejection.BadManagement);
        if (!Roles.TryGetValue(name, out var role)) return Rejected(AuthRejection.RoleNotFound);
        var holders = Holders[name].Select(user => KeyValuePair.Create(user, WithoutRole(Users[user], name))).ToList();
        var removedBytes = role.SizeBytes + holders.Sum(holder => Users[holder.Key].SizeBytes - holder.Value.SizeBytes);
        return (With(-removedBytes, users: Users.SetItems(holders), roles: Roles.Remove(name), holders: Holders.Set(name, [])), null);
    }

    private (AuthState, Rejection?) GrantPermission(string name, StoredPermission? stored)
    {
        if (stored is null) return Rejected(AuthRejection.NoPermission);
        var permission = ToPermission(stored);
        if (!IsValidInterval(permission.Interval)) return Rejected(AuthRejection.BadManagement);
        if (!Roles.TryGetValue(name, out var role)) return Rejected(AuthRejection.RoleNotFound);
        return (WithRole(role.With(permission)), null);
    }

    private (AuthState, Rejection?) RevokePermission(string name, StoredPermission? stored)
    {
        if (!Roles.TryGetValue(name, out var role)) return Rejected(AuthRejection.RoleNotFound);
        var rest = role.Without(ToPermission(stored ?? new()).Interval);
        return rest.Permissions.Count == role.Permissions.Count ? Rejected(AuthRejection.PermissionNotGranted) : (WithRole(rest), null);
    }
}
