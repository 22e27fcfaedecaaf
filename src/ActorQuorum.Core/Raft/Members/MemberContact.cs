namespace ActorQuorum.Core.Raft.Members;

/// <summary>
/// A member's name and addresses. They are stored in the log, so that a new member does not have to appear in any configuration file.
/// </summary>
/// <param name="Name">The name; empty if unknown.</param>
/// <param name="Peer">The address for other members, as <c>host:port</c>; empty if unknown.</param>
/// <param name="Client">The address for clients, as <c>host:port</c>; empty if unknown.</param>
internal sealed record MemberContact(string Name, string Peer, string Client)
{
    /// <summary>The maximum length of the name and of each address, in UTF-8 bytes.</summary>
    public const int MaxTextBytes = 255;

    public static MemberContact Unknown { get; } = new("", "", "");

    public bool IsWithinBounds => IsShort(Name) && IsShort(Peer) && IsShort(Client);

    /// <summary>Returns this contact, with missing values taken from <paramref name="other"/>.</summary>
    public MemberContact Or(MemberContact other) =>
        new(Name.Length > 0 ? Name : other.Name, Peer.Length > 0 ? Peer : other.Peer, Client.Length > 0 ? Client : other.Client);

    private static bool IsShort(string text) => System.Text.Encoding.UTF8.GetByteCount(text) <= MaxTextBytes;
}
