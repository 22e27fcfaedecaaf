namespace ActorQuorum.Auth;

internal interface IAuthNode
{
    /// <summary>The users and roles as of the node's last applied entry.</summary>
    AuthState Auth { get; }
}
