using ActorQuorum.Etcd;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Auth;
using Grpc.Core;

namespace ActorQuorum.Server.Auth;

/// <summary>
/// Turns authentication and permission errors into retryable errors while a node is still starting. Its copy of the users and roles may be
/// outdated until it has caught up, so clients must not treat its rejections as final.
/// </summary>
/// <param name="Users">The users when the call began, or null if the node had already finished starting.</param>
internal readonly record struct StartupRejections(AuthState? Users)
{
    /// <summary>The retryable error for logins and streams.</summary>
    public static Status Starting => ErrorTable.TryAgain("this node is starting, and has not caught up with a leader yet");

    /// <summary>
    /// Returns the retryable error for a unary call. It is usually "no leader", from which clients know that a write had no effect.
    /// </summary>
    public static Status GetReplacement(object request) => request is AuthenticateRequest ? Starting : ErrorTable.NoLeader;

    /// <summary>
    /// Whether a call failed for lack of a user although it has a client certificate, which happens when this node does not yet know that
    /// authentication is enabled.
    /// </summary>
    public static bool HasIgnoredCertificate(string? error, ClientCall call) =>
        error == EtcdErrors.NoUser && call.Certificate is not null;

    /// <summary>
    /// Whether the client should retry after this rejection, because the node was starting and might accept the call once it has caught up.
    /// That applies to a denied permission, a failed login, an invalid token and outdated credentials.
    /// </summary>
    public bool IsProvisional(Status rejection) => Users is not null
        && (rejection.Detail is EtcdErrors.Denied or EtcdErrors.LoginFailed or EtcdErrors.BadToken or EtcdErrors.OldCredentials

            // "No user" tells the client to log in. It is provisional only if a login here cannot work yet, because the node has not loaded
            // its users (Locked) or believes that authentication is disabled. Otherwise the client must see it: an operator's tool then
            // logs in as root, which works even without a leader, and can repair the cluster.
            || (rejection.Detail == EtcdErrors.NoUser && (Users == AuthState.Locked || !Users.IsEnabled)));
}
