namespace ActorQuorum.Configuration;

/// <summary>The former name of <see cref="MemberContact"/> in <see cref="NodeOptions.Members"/>.</summary>
[Obsolete("Use MemberContact.", DiagnosticId = Obsoletion.Id)]
public sealed record MemberOptions : MemberContact
{
    // The parameters have the names of the former positional record.
    public MemberOptions(string Name, string Peer, string Client)
        : base(Name, Peer, Client)
    {
    }
}
