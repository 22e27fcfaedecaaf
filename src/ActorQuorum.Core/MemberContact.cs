namespace ActorQuorum;

/// <summary>The name and addresses of a member.</summary>
/// <param name="Name">The name, unique in the cluster. A member that is added with an empty name reports its name when it starts.</param>
/// <param name="PeerAddress">The host:port that other members connect to.</param>
/// <param name="ClientAddress">The host:port that clients connect to. Empty if it is not known yet.</param>
public record MemberContact(string Name, string PeerAddress, string ClientAddress = "")
{
    /// <summary>The maximum length of the name and of each address, in UTF-8 bytes.</summary>
    internal const int MaxTextBytes = 255;

    internal static MemberContact Unknown { get; } = new("", "", "");

    internal bool IsWithinBounds => IsShort(Name) && IsShort(PeerAddress) && IsShort(ClientAddress);

    /// <summary>Returns this contact, with missing values taken from <paramref name="other"/>.</summary>
    internal MemberContact Or(MemberContact other) => new(
        Name.Length > 0 ? Name : other.Name,
        PeerAddress.Length > 0 ? PeerAddress : other.PeerAddress,
        ClientAddress.Length > 0 ? ClientAddress : other.ClientAddress);

    private static bool IsShort(string text) => System.Text.Encoding.UTF8.GetByteCount(text) <= MaxTextBytes;
}
