namespace ActorQuorum;

/// <summary>
/// The obsolete type that described a member to add to a cluster. It is kept for compatibility; use <see cref="MemberContact"/> instead.
/// </summary>
[Obsolete("Use MemberContact.", DiagnosticId = Obsoletion.Id)]
public sealed record NewMember(string Name, string PeerAddress, string ClientAddress = "")
    : MemberContact(Name, PeerAddress, ClientAddress);
