namespace ActorQuorum;

/// <summary>The former name of <see cref="MemberContact"/> in changes of the members.</summary>
[Obsolete("Use MemberContact.", DiagnosticId = Obsoletion.Id)]
public sealed record NewMember(string Name, string PeerAddress, string ClientAddress = "")
    : MemberContact(Name, PeerAddress, ClientAddress);
