namespace ActorQuorum.Auth;

internal interface IAuthNode
{
    /// <summary>The users and roles as of the node's last applied entry.</summary>
    AuthState Auth { get; }

    /// <summary>Whether the node has restarted, and has not yet reapplied all changes to users and roles in its log.</summary>
    bool IsReplayingAuth => Auth == AuthState.Locked;
}
