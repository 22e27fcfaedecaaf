using System.Globalization;

namespace ActorQuorum.Core.Clusters;

/// <summary>
/// Identifies a cluster more precisely than its ID alone. A client sends this value as gRPC metadata with each call, so that a node of a
/// different cluster rejects the call.
/// </summary>
/// <param name="Id">The cluster ID. Two clusters that were bootstrapped from the same configuration files have the same ID.</param>
/// <param name="BootstrapId">
/// The bootstrap ID, which is a hash that identifies the initial members' data directories. Zero if the node does not know it or does not
/// report it.
/// </param>
internal readonly record struct ClusterFingerprint(ulong Id, ulong BootstrapId)
{
    public const string Header = "actorquorum-cluster";

    /// <summary>The value of <see cref="Header"/> that every node accepts.</summary>
    public const string Any = "any";

    private const int Digits = 16;

    public static bool TryParse(ReadOnlySpan<char> text, out ClusterFingerprint fingerprint)
    {
        fingerprint = default;
        if (text.Length != (2 * Digits) + 1 || text[Digits] != '-') return false;
        if (!TryParseHex(text[..Digits], out var id) || !TryParseHex(text[^Digits..], out var bootstrapId)) return false;
        fingerprint = new(id, bootstrapId);
        return true;
    }

    /// <summary>Whether both values can identify the same cluster. An unknown (zero) bootstrap ID matches any other.</summary>
    public bool Matches(ClusterFingerprint other) =>
        Id == other.Id && (BootstrapId == other.BootstrapId || BootstrapId == 0 || other.BootstrapId == 0);

    public override string ToString() => $"{Id:x16}-{BootstrapId:x16}";

    private static bool TryParseHex(ReadOnlySpan<char> text, out ulong number) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out number);
}
