using System.Security.Cryptography;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Etcd.Auth;
using ActorQuorum.Node;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;
using Kind = ActorQuorum.StateMachine.Auth.Stored.AuthChange.Types.Kind;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Implements etcd's Auth service: login, users, roles and permissions. Passwords are hashed on this node, so plaintext passwords never
/// reach other nodes or the Raft log.
/// </summary>
internal sealed class AuthService(IQuorumNode node, CallAccess access, PasswordQueue passwords) : Etcd.Wire.Auth.AuthBase
{
    private const int TokenKeyBytes = 32;

    private readonly PasswordVerifier _verifier = new(passwords);

    public override async Task<AuthenticateResponse> Authenticate(AuthenticateRequest request, ServerCallContext context)
    {
        try
        {
            return await LogInAsync(request, context);
        }
        catch (QuorumException error)
        {
            throw ErrorTable.TryAgain(ErrorTable.ToStatus(error.Error)).ToException();
        }
    }

    public override async Task<AuthEnableResponse> AuthEnable(AuthEnableRequest request, ServerCallContext context) =>
        new() { Header = await ChangeAsync(new() { Kind = Kind.Enable, Secret = CreateSecret() }, context) };

    public override async Task<AuthDisableResponse> AuthDisable(AuthDisableRequest request, ServerCallContext context) =>
        new() { Header = await ChangeAsync(new() { Kind = Kind.Disable }, context) };

    public override async Task<AuthStatusResponse> AuthStatus(AuthStatusRequest request, ServerCallContext context)
    {
        var (auth, header) = await ReadAsRootAsync(context);
        return new() { Header = header, Enabled = auth.IsEnabled, AuthRevision = (ulong)auth.Revision };
    }

    public override async Task<AuthUserAddResponse> UserAdd(AuthUserAddRequest request, ServerCallContext context)
    {
        var hasNoPassword = request.Options is { NoPassword: true };
        if (!hasNoPassword) RejectHashedPassword(request.Password, request.HashedPassword);
        var hash = hasNoPassword ? ByteString.Empty : await HashAsync(request.Password, context);
        return new()
        {
            Header = await ChangeAsync(
                new() { Kind = Kind.AddUser, User = request.Name, Secret = hash, NoPassword = hasNoPassword }, context),
        };
    }

    public override async Task<AuthUserGetResponse> UserGet(AuthUserGetRequest request, ServerCallContext context)
    {
        var (auth, header) = await ReadAsync(context);
        var caller = access.GetCaller(context);
        if (AccessRules.CheckRoot(auth, caller) is { } rejection
            && (caller.User != request.Name || auth.FindUser(caller, out _) is not null))
            throw rejection.ToException();

        // CheckRoot and FindUser return a rejection, or null on success, so at this point the caller is root, or a valid user who asks
        // about their own account.
        var user = auth.Users.GetValueOrDefault(request.Name) ?? throw AuthRejection.UserNotFound.ToException();
        return new() { Header = header, Roles = { user.Roles } };
    }

    public override async Task<AuthUserListResponse> UserList(AuthUserListRequest request, ServerCallContext context)
    {
        var (auth, header) = await ReadAsRootAsync(context);
        return new() { Header = header, Users = { auth.Users.Keys } };
    }

    public override async Task<AuthUserDeleteResponse> UserDelete(AuthUserDeleteRequest request, ServerCallContext context) =>
        new() { Header = await ChangeAsync(new() { Kind = Kind.DeleteUser, User = request.Name }, context) };

    public override async Task<AuthUserChangePasswordResponse> UserChangePassword(
        AuthUserChangePasswordRequest request, ServerCallContext context)
    {
        RejectHashedPassword(request.Password, request.HashedPassword);

        // If the password is unchanged, HashAsync reuses the current hash, because a new hash would end the user's open watches.
        var current = access.State.Users.GetValueOrDefault(request.Name)?.PasswordHash ?? default;

        // As in etcd, the user cannot log in after a change to an empty password.
        var hash = request.Password.Length == 0 ? ByteString.Empty : await HashAsync(request.Password, context, current);
        return new() { Header = await ChangeAsync(new() { Kind = Kind.SetPassword, User = request.Name, Secret = hash }, context) };
    }

    public override async Task<AuthUserGrantRoleResponse> UserGrantRole(AuthUserGrantRoleRequest request, ServerCallContext context) =>
        new() { Header = await ChangeAsync(new() { Kind = Kind.GrantRole, User = request.User, Role = request.Role }, context) };

    public override async Task<AuthUserRevokeRoleResponse> UserRevokeRole(AuthUserRevokeRoleRequest request, ServerCallContext context) =>
        new() { Header = await ChangeAsync(new() { Kind = Kind.RevokeRole, User = request.Name, Role = request.Role }, context) };

    public override async Task<AuthRoleAddResponse> RoleAdd(AuthRoleAddRequest request, ServerCallContext context) =>
        new() { Header = await ChangeAsync(new() { Kind = Kind.AddRole, Role = request.Name }, context) };

    public override async Task<AuthRoleGetResponse> RoleGet(AuthRoleGetRequest request, ServerCallContext context)
    {
        var (auth, header) = await ReadAsync(context);
        var caller = access.GetCaller(context);
        if (AccessRules.CheckRoot(auth, caller) is { } rejection
            && (auth.FindUser(caller, out var user) is not null || !user.Roles.Contains(request.Role)))
            throw rejection.ToException();

        // As in UserGet, null from a check means success, so the caller is root or a valid user who has this role. The root role is shown
        // with access to all keys, as in etcd.
        var role = auth.Roles.GetValueOrDefault(request.Role) ?? throw AuthRejection.RoleNotFound.ToException();
        var permissions = role.Name == AuthRole.Root ? [new(KeyAccess.ReadWrite, new(default, new byte[1]))] : role.Permissions;
        return new() { Header = header, Perm = { permissions.Select(ToWire) } };
    }

    public override async Task<AuthRoleListResponse> RoleList(AuthRoleListRequest request, ServerCallContext context)
    {
        var (auth, header) = await ReadAsRootAsync(context);
        return new() { Header = header, Roles = { auth.Roles.Keys } };
    }

    public override async Task<AuthRoleDeleteResponse> RoleDelete(AuthRoleDeleteRequest request, ServerCallContext context) =>
        new() { Header = await ChangeAsync(new() { Kind = Kind.DeleteRole, Role = request.Role }, context) };

    public override async Task<AuthRoleGrantPermissionResponse> RoleGrantPermission(
        AuthRoleGrantPermissionRequest request, ServerCallContext context) => new()
    {
        Header = await ChangeAsync(
            new()
            {
                Kind = Kind.GrantPermission,
                Role = request.Name,
                Permission = request.Perm is { } permission
                    ? ToStored(permission.Key, permission.RangeEnd, (int)permission.PermType)
                    : null,
            },
            context),
    };

    public override async Task<AuthRoleRevokePermissionResponse> RoleRevokePermission(
        AuthRoleRevokePermissionRequest request, ServerCallContext context) => new()
    {
        Header = await ChangeAsync(
            new() { Kind = Kind.RevokePermission, Role = request.Role, Permission = ToStored(request.Key, request.RangeEnd, access: 0) },
            context),
    };

    /// <summary>
    /// Rejects a client-supplied bcrypt hash, because new passwords use another algorithm. As in etcd, a plain password takes precedence.
    /// </summary>
    private static void RejectHashedPassword(string password, string hashedPassword)
    {
        if (password.Length == 0 && hashedPassword.Length > 0) throw ErrorTable.HashedPassword.ToException();
    }

    private static ByteString CreateSecret() => ByteString.CopyFrom(RandomNumberGenerator.GetBytes(TokenKeyBytes));

    private static StoredPermission ToStored(ByteString key, ByteString rangeEnd, int access) =>
        new() { Key = key, RangeEnd = rangeEnd, Access = access };

    private static Permission ToWire(KeyPermission permission) => new()
    {
        PermType = (Permission.Types.Type)permission.Access,
        Key = UnsafeByteOperations.UnsafeWrap(permission.Interval.Start),
        RangeEnd = UnsafeByteOperations.UnsafeWrap(permission.Interval.RangeEnd),
    };

    private async Task<AuthenticateResponse> LogInAsync(AuthenticateRequest request, ServerCallContext context)
    {
        // A login normally reads the users linearizably. A node that has no leader or is drained (unhealthy) uses its local copy instead,
        // so that operators can still log in and repair the cluster. That is impossible while the copy is AuthState.Locked, the placeholder
        // that denies everyone until the node has loaded its users.
        var knowsUsers = access.State != AuthState.Locked;
        var isDrained = IServedNode.Of(node)?.View?.DrainReason is not null && access.State.IsEnabled;
        var isLocal = (node.Status.Leader.IsNone || isDrained) && knowsUsers;
        var (auth, header) = isLocal ? (access.State, node.Header()) : await ReadAsync(context);
        if (!auth.IsEnabled) throw AuthRejection.NotEnabled.ToException();

        var user = auth.Users.GetValueOrDefault(request.Name);
        var address = ClientCall.Of(context).Client?.Address;
        var isCorrect = await _verifier.MatchesAsync(request.Name, user, request.Password, address, context.CancellationToken);

        // A drained member may have missed a password change, so let the client retry on another member.
        if (isDrained && !isCorrect) throw ErrorTable.TryAgain(ErrorTable.NoLeader).ToException();
        if (!isCorrect || user is null) throw AuthRejection.LoginFailed.ToException();

        // Use the latest key, because it may have been set or discarded while the password was checked.
        if (access.State.TokenKey.IsEmpty && !isLocal) await SetTokenKeyAsync(context);
        return new() { Header = header, Token = access.Tokens.Issue(access.State, user, request.EndsAtLogout) };
    }

    /// <summary>Sets the key for tokens, which a cluster lacks after a restore or an upgrade. The first of several logins wins.</summary>
    private async Task SetTokenKeyAsync(ServerCallContext context)
    {
        var change = new AuthChange { Kind = Kind.SetTokenKey, Secret = CreateSecret() };
        (await node.ProposeAsync(Command.Encode(CommandKind.Auth, change, Caller.Process), context.CancellationToken)).OrThrow();
    }

    private async Task<ByteString> HashAsync(string password, ServerCallContext context, ReadOnlyMemory<byte> current = default) =>
        ByteString.CopyFrom(await passwords.RunAsync(() => PasswordHash.Change(password, current.Span), context.CancellationToken));

    private async Task<ResponseHeader> ChangeAsync(AuthChange change, ServerCallContext context)
    {
        var command = Command.Encode(CommandKind.Auth, change, access.GetCaller(context));
        return node.HeaderAt((await node.ProposeForAsync(context, command)).OrThrow().Revision);
    }

    /// <summary>Reads the users and roles linearizably.</summary>
    private async Task<(AuthState Auth, ResponseHeader Header)> ReadAsync(ServerCallContext context)
    {
        var result = await node.QueryAsync(ReadProbe.Barrier, Consistency.Linearizable, context.CancellationToken);
        return (access.State, node.HeaderAt(result.Revision));
    }

    private async Task<(AuthState Auth, ResponseHeader Header)> ReadAsRootAsync(ServerCallContext context)
    {
        var (auth, header) = await ReadAsync(context);
        CallAccess.ThrowIf(AccessRules.CheckRoot(auth, access.GetCaller(context)));
        return (auth, header);
    }
}
