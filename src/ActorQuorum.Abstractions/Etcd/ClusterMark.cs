using System.Globalization;

namespace ActorQuorum.Etcd;

/// <summary>
/// Identifies a cluster more precisely than its ID alone. A client sends this value as gRPC metadata with each call, so that a node of a
/// different cluster rejects the call.
/// </summary>
/// <param name="Id">The cluster ID. Two clusters that were bootstrapped from the same configuration files have the same ID.</param>
/// <param name="Founding">
/// The bootstrap ID, which is a hash that identifies the initial members' data directories. Zero if the node does not know it or does not
/// report it.
/// </param>
internal readonly record struct ClusterMark(ulong Id, ulong Founding)
{
    public const string Header = "actorquorum-cluster";

    /// <summary>The value of <see cref="Header"/> that every node accepts.</summary>
    public const string Any = "any";

    private const int Digits = 16;

    public static bool TryParse(ReadOnlySpan<char> text, out ClusterMark mark)
    {
        mark = default;
        if (text.Length != (2 * Digits) + 1 || text[Digits] != '-') return false;
        if (!TryParseHex(text[..Digits], out var id) || !TryParseHex(text[^Digits..], out var founding)) return false;
        mark = new(id, founding);
        return true;
    }

    /// <summary>Whether both values can identify the same cluster. An unknown (zero) bootstrap ID matches any other.</summary>
    public bool Fits(ClusterMark other) => Id == other.Id && (Founding == other.Founding || Founding == 0 || other.Founding == 0);

    public override string ToString() => $"{Id:x16}-{Founding:x16}";

    private static bool TryParseHex(ReadOnlySpan<char> text, out ulong number) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out number);
}
