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
    public static Status Starting =>
        ErrorTable.TryAgain(new(StatusCode.Unavailable, "actorquorum: this node is starting, and has not caught up with a leader yet"));

    /// <summary>
    /// Returns the retryable error for a unary call. It is usually "no leader", from which clients know that a write had no effect.
    /// </summary>
    public static Status GetReplacement(object request) => request is AuthenticateRequest ? Starting : ErrorTable.NoLeader;

    /// <summary>
    /// Whether a call failed for lack of a user although it has a client certificate, which happens when this node does not yet know that
    /// authentication is enabled.
    /// </summary>
    public static bool HasIgnoredCertificate(string? error, ClientCall call) =>
        error == AuthRejection.NoUser.Error && call.Certificate is not null;

    /// <summary>Whether this rejection is provisional, because the node might accept the call after it has caught up.</summary>
    public bool IsProvisional(Status rejection) => Users is not null && rejection.Detail is var error
        && (error == AuthRejection.Denied.Error || error == AuthRejection.LoginFailed.Error || error == AuthRejection.BadToken.Error
            || error == AuthRejection.OldCredentials.Error

            // "No user" is provisional only if the node has not loaded the users yet (Locked), or believes that authentication is disabled.
            // Otherwise it stays final, so that root logs in and can repair the cluster.
            || (error == AuthRejection.NoUser.Error && (Users == AuthState.Locked || !Users.IsEnabled)));
}
