using ActorQuorum.StateMachine.Auth.Stored;

namespace ActorQuorum.StateMachine.Auth;

// Pessimistic application of the auth changes that are in a node's log but not applied yet. StartupAuthGuard uses it so that a
// restarted node does not honor permissions that may already be revoked.
internal sealed partial class AuthState
{
    /// <summary>
    /// Applies only the part of a change that removes rights, and ignores the part that grants them. The result is safe whether the change
    /// turns out to be applied, rejected, a duplicate, or never committed.
    /// </summary>
    public AuthState Restrict(AuthChange change) => change.Kind switch
    {
        AuthChange.Types.Kind.DeleteUser or AuthChange.Types.Kind.RevokeRole or AuthChange.Types.Kind.DeleteRole
            or AuthChange.Types.Kind.RevokePermission => Apply(change, out _),
        AuthChange.Types.Kind.SetPassword => RestrictPassword(change),
        AuthChange.Types.Kind.GrantPermission => RestrictPermission(change),
        _ => this,
    };

    /// <summary>
    /// Invalidates the user's password and tokens, unless the hash is unchanged. No token has the credential revision zero.
    /// </summary>
    private AuthState RestrictPassword(AuthChange change) =>
        Users.TryGetValue(change.User, out var user) && !user.PasswordHash.Span.SequenceEqual(change.Secret.Span)
            ? With(users: Users.SetItem(user.Name, user with { PasswordHash = default, CredentialRevision = 0 }))
            : this;

    /// <summary>A grant replaces the role's permission for the same keys, so granting "write" can take "read" away.</summary>
    private AuthState RestrictPermission(AuthChange change)
    {
        if (change.Permission is null || !Roles.TryGetValue(change.Role, out var role)) return this;
        var granted = ToPermission(change.Permission);
        foreach (var old in role.Permissions)
        {
            if (!old.HasInterval(granted.Interval) || granted.Allows(old.Access)) continue;

            // Keep only the access that both the old and the new permission allow.
            var permissions = old.Allows(granted.Access) ? role.Permissions.Replace(old, granted) : role.Permissions.Remove(old);
            return With(roles: Roles.SetItem(role.Name, role with { Permissions = permissions }));
        }

        return this;
    }
}
