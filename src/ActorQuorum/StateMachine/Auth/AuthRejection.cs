using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Operations;
using static ActorQuorum.StateMachine.Operations.GrpcCode;

namespace ActorQuorum.StateMachine.Auth;

/// <summary>Authentication and permission errors, with etcd's codes and messages.</summary>
internal static class AuthRejection
{
    /// <summary>The user name is missing: the caller did not log in, or the request contains no name.</summary>
    public static Rejection NoUser { get; } = new(InvalidArgument, EtcdErrors.NoUser);

    public static Rejection LoginFailed { get; } = new(InvalidArgument, EtcdErrors.LoginFailed);

    /// <summary>The user's password was changed after the token was issued, or the user was deleted.</summary>
    public static Rejection OldCredentials { get; } = new(InvalidArgument, EtcdErrors.OldCredentials);

    public static Rejection BadToken { get; } = new(Unauthenticated, EtcdErrors.BadToken);

    public static Rejection Denied { get; } = new(PermissionDenied, EtcdErrors.Denied);

    /// <summary>A client tried to log in while authentication is disabled.</summary>
    public static Rejection NotEnabled { get; } = new(FailedPrecondition, "etcdserver: authentication is not enabled");

    /// <summary>Authentication cannot be enabled without the user <c>root</c>.</summary>
    public static Rejection NoRootUser { get; } = new(FailedPrecondition, "etcdserver: root user does not exist");

    /// <summary>Authentication cannot be enabled unless the <c>root</c> user has the <c>root</c> role.</summary>
    public static Rejection NoRootRole { get; } = new(FailedPrecondition, "etcdserver: root user does not have root role");

    /// <summary>
    /// While authentication is enabled, the user <c>root</c> cannot be deleted or lose its role. etcd also uses this error for a permission
    /// with an empty range.
    /// </summary>
    public static Rejection BadManagement { get; } = new(InvalidArgument, "etcdserver: invalid auth management");

    public static Rejection UserExists { get; } = new(FailedPrecondition, "etcdserver: user name already exists");

    public static Rejection UserNotFound { get; } = new(FailedPrecondition, "etcdserver: user name not found");

    public static Rejection NoRole { get; } = new(InvalidArgument, "etcdserver: role name is empty");

    public static Rejection RoleExists { get; } = new(FailedPrecondition, "etcdserver: role name already exists");

    public static Rejection RoleNotFound { get; } = new(FailedPrecondition, "etcdserver: role name not found");

    public static Rejection RoleNotGranted { get; } = new(FailedPrecondition, "etcdserver: role is not granted to the user");

    public static Rejection NoPermission { get; } = new(InvalidArgument, "etcdserver: permission not given");

    public static Rejection PermissionNotGranted { get; } = new(FailedPrecondition, "etcdserver: permission is not granted to the role");
}
