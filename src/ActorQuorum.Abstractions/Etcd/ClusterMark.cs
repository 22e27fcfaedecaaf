using System.Globalization;

namespace ActorQuorum.Etcd;

/// <summary>Identifies a cluster and its history. A client sends it with each call, and nodes of other clusters refuse the call.</summary>
/// <param name="Id">The cluster id. Two clusters that were founded from the same files have the same one.</param>
/// <param name="Founding">The hash of the founders' data directories, or zero if the node does not know it or does not tell it.</param>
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

    /// <summary>Whether both marks can belong to the same cluster.</summary>
    public bool Fits(ClusterMark other) => Id == other.Id && (Founding == other.Founding || Founding == 0 || other.Founding == 0);

    public override string ToString() => $"{Id:x16}-{Founding:x16}";

    private static bool TryParseHex(ReadOnlySpan<char> text, out ulong number) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out number);
}
