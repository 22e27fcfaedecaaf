using ActorQuorum.Durability.Snapshots;
using ActorQuorum.StateMachine.Auth.Stored;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Auth;

// Serializes the replicated users and roles for snapshots, as a length followed by a StoredAuth protobuf message.
internal sealed partial class AuthState
{
    /// <summary>Encodes the state deterministically: equal states produce identical bytes.</summary>
    public byte[] Encode() => new StoredAuth
    {
        Enabled = IsEnabled,
        Revision = Revision,
        TokenKey = Wrap(TokenKey),
        Users = { Users.Values.Select(Store) },
        Roles = { Roles.Values.Select(role => new StoredRole { Name = role.Name, Permissions = { role.Permissions.Select(Store) } }) },
    }.ToByteArray();

    public void WriteTo(ISnapshotSink sink) => sink.WriteSized(Encode());

    /// <exception cref="Platform.Files.SnapshotDamagedException">The state cannot be decoded.</exception>
    public static AuthState ReadFrom(ISnapshotSource source)
    {
        try
        {
            return From(StoredAuth.Parser.ParseFrom(source.ReadSized("the list of users")));
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or ArgumentException)
        {
            throw source.CorruptionError($"its users and roles cannot be read: {e.Message}");
        }
    }

    public static AuthState From(StoredAuth stored)
    {
        var users = Initial.Users.AddRange(stored.Users.Select(user => KeyValuePair.Create(user.Name, Restore(user))));
        var roles = Initial.Roles.AddRange(stored.Roles.Select(role =>
            KeyValuePair.Create(role.Name, new AuthRole(role.Name, [.. role.Permissions.Select(ToPermission)]))));
        var sizeBytes = users.Values.Sum(user => user.SizeBytes) + roles.Values.Sum(role => role.SizeBytes);
        var holders = users.Values.Aggregate(RoleHolders.Empty, (index, user) => index.With(user.Name, user.Roles));
        return new(stored.Enabled, stored.Revision, stored.TokenKey.Memory, users, roles, sizeBytes) { Holders = holders };
    }

    public static StoredPermission Store(KeyPermission permission) => new()
    {
        Access = (int)permission.Access, Key = Wrap(permission.Interval.Start), RangeEnd = Wrap(permission.Interval.RangeEnd),
    };

    private static StoredUser Store(AuthUser user) => new()
    {
        Name = user.Name,
        PasswordHash = Wrap(user.PasswordHash),
        NoPassword = user.HasNoPassword,
        Roles = { user.Roles },
        CredentialRevision = user.CredentialRevision,
        Logouts = user.Logouts,
    };

    private static AuthUser Restore(StoredUser user) =>
        new(user.Name, user.PasswordHash.Memory, user.NoPassword, AuthUser.NoRoles.Union(user.Roles), user.CredentialRevision)
        {
            Logouts = user.Logouts,
        };

    private static KeyPermission ToPermission(StoredPermission stored) =>
        new((KeyAccess)stored.Access, new(stored.Key.Memory, stored.RangeEnd.Memory));

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);
}
