namespace ActorQuorum.Commands;

/// <summary>The kind of sender of a command or query, which determines how its permissions are checked.</summary>
internal enum CallerKind
{
    Anonymous = 0,

    User = 1,

    /// <summary>The node itself or its host application. Permissions are not checked.</summary>
    Process = 2,
}

/// <summary>
/// The sender of a command or query. It is encoded in the <see cref="Command"/>, so that the state machine can check permissions. The
/// default value is an anonymous client.
/// </summary>
/// <param name="Kind">The kind of sender.</param>
/// <param name="User">The user's name, or null.</param>
/// <param name="CredentialRevision">
/// The user's credential revision at the time the token was issued. It no longer matches after the password is
/// changed or the user is deleted and re-created.
/// </param>
internal readonly record struct Caller(CallerKind Kind, string? User, long CredentialRevision)
{
    public static Caller Process => new(CallerKind.Process, null, 0);
}
