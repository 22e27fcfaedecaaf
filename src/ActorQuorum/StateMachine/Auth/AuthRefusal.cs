using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Auth;

/// <summary>Authentication and permission errors, with etcd's codes and messages.</summary>
internal static class AuthRefusal
{
    private const int InvalidArgument = 3;
    private const int PermissionDenied = 7;
    private const int FailedPrecondition = 9;
    private const int Unauthenticated = 16;

    /// <summary>The user name is missing: the caller did not log in, or the request contains no name.</summary>
    public static Refusal NoUser { get; } = new(InvalidArgument, EtcdErrors.NoUser);

    public static Refusal LoginFailed { get; } = new(InvalidArgument, EtcdErrors.LoginFailed);

    /// <summary>The user's password was changed after the token was issued, or the user was deleted.</summary>
    public static Refusal OldCredentials { get; } = new(InvalidArgument, EtcdErrors.OldCredentials);

    public static Refusal BadToken { get; } = new(Unauthenticated, EtcdErrors.BadToken);

    public static Refusal Denied { get; } = new(PermissionDenied, EtcdErrors.Denied);

    /// <summary>A client tried to log in while authentication is disabled.</summary>
    public static Refusal NotEnabled { get; } = new(FailedPrecondition, "etcdserver: authentication is not enabled");

    /// <summary>Authentication cannot be enabled without the user <c>root</c>.</summary>
    public static Refusal NoRootUser { get; } = new(FailedPrecondition, "etcdserver: root user does not exist");

    /// <summary>Authentication cannot be enabled unless the <c>root</c> user has the <c>root</c> role.</summary>
    public static Refusal NoRootRole { get; } = new(FailedPrecondition, "etcdserver: root user does not have root role");

    /// <summary>
    /// While authentication is enabled, the user <c>root</c> cannot be deleted or lose its role. etcd also uses this error for a permission
    /// with an empty range.
    /// </summary>
    public static Refusal BadManagement { get; } = new(InvalidArgument, "etcdserver: invalid auth management");

    public static Refusal UserExists { get; } = new(FailedPrecondition, "etcdserver: user name already exists");

    public static Refusal UserNotFound { get; } = new(FailedPrecondition, "etcdserver: user name not found");

    public static Refusal NoRole { get; } = new(InvalidArgument, "etcdserver: role name is empty");

    public static Refusal RoleExists { get; } = new(FailedPrecondition, "etcdserver: role name already exists");

    public static Refusal RoleNotFound { get; } = new(FailedPrecondition, "etcdserver: role name not found");

    public static Refusal RoleNotGranted { get; } = new(FailedPrecondition, "etcdserver: role is not granted to the user");

    public static Refusal NoPermission { get; } = new(InvalidArgument, "etcdserver: permission not given");

    public static Refusal PermissionNotGranted { get; } = new(FailedPrecondition, "etcdserver: permission is not granted to the role");
}
