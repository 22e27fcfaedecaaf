using ActorQuorum.Etcd;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Auth;
using Grpc.Core;

namespace ActorQuorum.Server.Auth;

/// <summary>Replaces the refusals of a node that is still starting. Its users may be outdated, so a refusal must not be final.</summary>
/// <param name="Users">The users at the beginning of the call, or null if the node had started by then.</param>
internal readonly record struct EarlyRefusals(AuthState? Users)
{
    /// <summary>The error for logins and streams.</summary>
    public static Status Starting =>
        ErrorTable.TryAgain(new(StatusCode.Unavailable, "actorquorum: this node is starting, and has not caught up with a leader yet"));

    /// <summary>Returns the error for a unary call. Clients know that a write had no effect if it fails with "no leader".</summary>
    public static Status GetReplacement(object request) => request is AuthenticateRequest ? Starting : ErrorTable.NoLeader;

    /// <summary>A node that is behind does not know that authentication is enabled, and so has not named the certificate's user.</summary>
    public static bool HasIgnoredCertificate(string? error, ClientCall call) =>
        error == AuthRefusal.NoUser.Error && call.Certificate is not null;

    /// <summary>Whether the node might accept the call after it has caught up.</summary>
    public bool Includes(Status refusal) => Users is not null && refusal.Detail is var error
        && (error == AuthRefusal.Denied.Error || error == AuthRefusal.LoginFailed.Error || error == AuthRefusal.BadToken.Error
            || error == AuthRefusal.OldCredentials.Error

            // If the node knows that authentication is enabled, it asks for a login. Root may need one to repair the cluster.
            || (error == AuthRefusal.NoUser.Error && (Users == AuthState.Locked || !Users.IsEnabled)));
}
