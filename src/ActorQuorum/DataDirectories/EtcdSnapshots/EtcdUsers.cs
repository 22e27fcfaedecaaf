using System.Buffers.Binary;
using System.Text.Unicode;
using ActorQuorum.Etcd.Auth;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using Google.Protobuf;

namespace ActorQuorum.DataDirectories.EtcdSnapshots;

/// <summary>
/// Converts the users and roles in an etcd snapshot to an <see cref="AuthState"/>, for <see cref="EtcdSnapshotReader"/>. It never grants a
/// permission or a login that etcd would have denied.
/// </summary>
internal sealed class EtcdUsers(BoltFile file, long quotaBytes)
{
    private const int EntryOverheadBytes = 250;
    private const int MaxShownLength = 64;

    private readonly StoredAuth _auth = new() { Revision = 1 };
    private long _sizeBytes;

    /// <summary>The number of users whose stored password is not a bcrypt hash. They cannot log in to etcd either.</summary>
    public int UnusablePasswordCount { get; private set; }

    /// <summary>The number of permissions that were left out, because they have an empty range or an unknown kind.</summary>
    public int EmptyPermissionCount { get; private set; }

    public AuthState Read()
    {
        file.Read("auth", ReadSetting);
        file.Read("authUsers", ReadUser);
        file.Read("authRoles", ReadRole);
        if (_auth.Enabled && !_auth.Users.Any(user => user.Name == AuthUser.Root))
            throw file.CorruptionError("authentication is enabled, but the user root does not exist");
        return AuthState.From(_auth);
    }

    /// <summary>Reads an entry of the bucket <c>auth</c>.</summary>
    /// <remarks>
    /// An unknown entry is rejected, because it may be <c>authEnabled</c> with a corrupt name, and ignoring it would turn authentication
    /// off.
    /// </remarks>
    private void ReadSetting(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (key.SequenceEqual("authEnabled"u8) && value is [0 or 1])
            _auth.Enabled = value[0] == 1;

        // The revision is a big-endian 64-bit number. Its first two bytes must be zero, because a larger number is implausible.
        else if (key.SequenceEqual("authRevision"u8) && value is [0, 0, _, _, _, _, _, _])
            _auth.Revision = Math.Max(1, BinaryPrimitives.ReadInt64BigEndian(value));
        else
            throw file.CorruptionError("a setting of authentication is malformed");
    }

    private void ReadUser(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var user = User.Parser.ParseFrom(value);
        var name = ReadName(key, user.Name, value.Length);
        var hasNoPassword = user.Options is { NoPassword: true };
        var cost = hasNoPassword ? null : BcryptHash.ReadCost(user.Password.Span);
        if (cost > BcryptHash.MaxCost) throw CostTooHigh(name, cost.Value);
        if (cost is null && !hasNoPassword && !user.Password.IsEmpty) UnusablePasswordCount++;
        _auth.Users.Add(new StoredUser
        {
            Name = name,
            PasswordHash = cost is null ? ByteString.Empty : user.Password,
            NoPassword = hasNoPassword,
            Roles = { user.Roles.Distinct().Order(StringComparer.Ordinal) },
            CredentialRevision = _auth.Revision,
        });
    }

    private void ReadRole(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var role = Etcd.Auth.Role.Parser.ParseFrom(value);
        KeyPermission[] permissions =
        [
            .. role.KeyPermission
                .Select(stored => new KeyPermission((KeyAccess)stored.PermType, new(stored.Key.Memory, stored.RangeEnd.Memory)))
                .Where(permission => Enum.IsDefined(permission.Access) && AuthState.IsValidInterval(permission.Interval))
                .OrderBy(permission => permission.Interval),
        ];
        EmptyPermissionCount += role.KeyPermission.Count - permissions.Length;
        _auth.Roles.Add(new StoredRole
        {
            Name = ReadName(key, role.Name, value.Length), Permissions = { permissions.Select(AuthState.Store) },
        });
    }

    /// <summary>Checks the name of a user or role, and counts its entry toward the quota.</summary>
    private string ReadName(ReadOnlySpan<byte> key, ByteString name, int entryBytes)
    {
        if (!key.SequenceEqual(name.Span)) throw file.CorruptionError("a user or role is stored under another name");
        if (!Utf8.IsValid(key))
            throw file.RejectionError("the name of a user or role is not UTF-8. Delete it in etcd, and save a new snapshot");
        _sizeBytes += EntryOverheadBytes + entryBytes;
        return _sizeBytes <= quotaBytes
            ? name.ToStringUtf8()
            : throw file.RejectionError($"its users and roles need more than the quota of {quotaBytes} bytes. Raise storage.quota");
    }

    private SnapshotRefusedException CostTooHigh(string user, int cost)
    {
        var shown = string.Concat(user.Take(MaxShownLength).Select(character => char.IsControl(character) ? '?' : character));
        return file.RejectionError(
            $"the password of the user '{shown}' has the bcrypt cost {cost}, but the limit is {BcryptHash.MaxCost}. "
            + "Lower etcd's --bcrypt-cost, set the password again, and save a new snapshot");
    }
}
