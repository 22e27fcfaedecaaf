using System.Collections.Concurrent;
using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Auth;

/// <summary>
/// The replicated users and roles, and whether their permissions are enforced. Instances are immutable, so any thread can read them.
/// </summary>
internal sealed partial class AuthState(
    bool isEnabled, long revision, ReadOnlyMemory<byte> tokenKey,
    ImmutableSortedDictionary<string, AuthUser> users, ImmutableSortedDictionary<string, AuthRole> roles, long sizeBytes)
{
    private readonly ConcurrentDictionary<string, UserRights> _rights = new(StringComparer.Ordinal);

    /// <summary>No users and no roles. As in etcd, the first revision is 1.</summary>
    public static AuthState Initial { get; } = new(
        isEnabled: false, revision: 1, default,
        ImmutableSortedDictionary.Create<string, AuthUser>(StringComparer.Ordinal),
        ImmutableSortedDictionary.Create<string, AuthRole>(StringComparer.Ordinal), sizeBytes: 0);

    /// <summary>A state that denies every client: authentication is enabled and there are no users.</summary>
    public static AuthState Locked { get; } = new(isEnabled: true, revision: 1, default, Initial.Users, Initial.Roles, sizeBytes: 0);

    public bool IsEnabled => isEnabled;

    /// <summary>etcd's auth revision, which every change increments except enabling authentication.</summary>
    public long Revision => revision;

    /// <summary>A number for detecting changes. Unlike <see cref="Revision"/>, it also increases when authentication is enabled.</summary>
    public long Version => (Revision * 2) + (IsEnabled ? 1 : 0);

    /// <summary>
    /// The key that signs user tokens. Enabling authentication always sets a new key. After a restore, and when the cluster reaches
    /// <see cref="Platform.FeatureLevel.PrivateTokenKey"/>, the key is empty until the next login sets one.
    /// </summary>
    public ReadOnlyMemory<byte> TokenKey => tokenKey;

    public ImmutableSortedDictionary<string, AuthUser> Users => users;

    public ImmutableSortedDictionary<string, AuthRole> Roles => roles;

    /// <summary>Whether a user still has a password hash from etcd.</summary>
    public bool HasBcryptHashes => Users.Values.Any(user => BcryptHash.ReadCost(user.PasswordHash.Span) is not null);

    /// <summary>The approximate memory usage: the sum of the sizes of all users and roles, which each change adjusts.</summary>
    public long SizeBytes => sizeBytes;

    private RoleHolders Holders { get; init; } = RoleHolders.Empty;

    public AuthState WithTokenKey(ReadOnlyMemory<byte> key) => new(IsEnabled, Revision, key, Users, Roles, SizeBytes) { Holders = Holders };

    /// <summary>Finds the user that a caller logged in as.</summary>
    /// <returns>Null on success; otherwise, the reason why the credentials are invalid.</returns>
    public Rejection? FindUser(in Caller caller, out AuthUser user)
    {
        user = null!;
        if (string.IsNullOrEmpty(caller.User)) return AuthRejection.NoUser;
        return Users.TryGetValue(caller.User, out user!) && user.CredentialRevision == caller.CredentialRevision
            ? null
            : AuthRejection.OldCredentials;
    }

    public bool Permits(AuthUser user, KeyAccess access, KeyInterval interval) =>
        user.IsRoot || GetRights(user, access).Covers(interval);

    /// <summary>
    /// Returns the keys for which the user's roles grant this access. Callers must check for root separately, because root needs no grants.
    /// </summary>
    public KeyRights GetRights(AuthUser user, KeyAccess access)
    {
        var rights = _rights.GetOrAdd(user.Name, static (_, found) => found.State.GetRights(found.User), (State: this, User: user));
        return access == KeyAccess.Read ? rights.Read : rights.Write;
    }

    private UserRights GetRights(AuthUser user)
    {
        var permissions = user.Roles.Where(Roles.ContainsKey).SelectMany(role => Roles[role].Permissions).ToList();
        return new(RightsTo(KeyAccess.Read), RightsTo(KeyAccess.Write));

        KeyRights RightsTo(KeyAccess access) =>
            new(permissions.Where(permission => permission.Allows(access)).Select(permission => permission.Interval));
    }

    private sealed record UserRights(KeyRights Read, KeyRights Write);
}
