using System.Text;

namespace ActorQuorum;

// The obsolete property names of MemberContact, which remain so that existing code and JSON keep working.
public partial record MemberContact
{
    // Generated JSON readers assign null to a property that the input lacks. That must not erase the address.
    [Obsolete("Use PeerAddress.", DiagnosticId = Obsoletion.Id)]
    public string Peer { get => PeerAddress; init => PeerAddress = value ?? PeerAddress; }

    [Obsolete("Use ClientAddress.", DiagnosticId = Obsoletion.Id)]
    public string Client { get => ClientAddress; init => ClientAddress = value ?? ClientAddress; }

    /// <summary>Omits the obsolete properties from <see cref="ToString"/>.</summary>
    protected virtual bool PrintMembers(StringBuilder builder)
    {
        builder.Append("Name = ").Append(Name).Append(", PeerAddress = ").Append(PeerAddress);
        builder.Append(", ClientAddress = ").Append(ClientAddress);
        return true;
    }
}
