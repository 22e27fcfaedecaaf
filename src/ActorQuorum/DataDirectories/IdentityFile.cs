using System.Text;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using static ActorQuorum.Platform.Files.ChecksummedText;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// The human-readable, checksummed file <c>identity</c>, which records the cluster and member that a data directory belongs to, and which
/// generation of its data is current. <see cref="DataDirectory"/> checks it at each start.
/// </summary>
/// <remarks>
/// The incarnation distinguishes this directory from earlier ones of the same member (see <see cref="Incarnations"/>).
/// docs/internals/formats.md, "Identity", describes the format.
/// </remarks>
internal sealed record IdentityFile(ulong ClusterId, MemberId Member, string MemberName, ulong Incarnation)
{
    public const string Name = "identity";
    public const string Title = "actorquorum-identity";
    public const int NewestFormat = ResetFormat;

    /// <summary>
    /// The generation of the directory's content: how many times an offline command has replaced it. Those commands are <c>aq reset</c>
    /// (discards the data), <c>aq solo</c> (forces a new single-member cluster) and <c>aq recover</c> (disaster recovery). Each era has its
    /// own log and snapshot directories.
    /// </summary>
    public int Era { get; init; }

    /// <summary>
    /// The cluster ID derived from the configuration. It differs from <see cref="ClusterId"/> once a restore, <c>aq recover</c> or <c>aq
    /// solo</c> has created a new cluster from this node.
    /// </summary>
    public ulong ConfiguredClusterId { get; init; } = ClusterId;

    /// <summary>
    /// Whether <c>aq reset</c> started this era. A reset node never bootstraps a new cluster, but it can join a different cluster as long
    /// as it has no data.
    /// </summary>
    public bool IsReset { get; init; }

    /// <summary>
    /// Whether this node's cluster was created by a restore, <c>aq recover</c> or <c>aq solo</c>, instead of being bootstrapped from the
    /// configuration.
    /// </summary>
    public bool IsRebuilt => ClusterId != ConfiguredClusterId;

    private const int MaxFileBytes = 4096;
    private const int InitialFormat = 1;
    private const int EraFormat = 2;
    private const int ResetFormat = 3;
    private const string ResetLine = "reset";

    public static bool Exists(IFileSystem files, string directory) => files.ListIfExists(directory).Contains(Name);

    public static IdentityFile Read(IFileSystem files, string directory)
    {
        string path = Path.Combine(directory, Name);
        return Parse(ChecksummedText.Read(files, path, MaxFileBytes) ?? throw CorruptionError(path), path);
    }

    /// <summary>Durably writes the identity file, and replaces the old one atomically.</summary>
    public void Write(IFileSystem files, string directory) =>
        SegmentFile.WriteAtomically(files, directory, Name, Encoding.UTF8.GetBytes(ToText())).Dispose();

    /// <summary>Returns the options of a write-ahead log that belongs to this identity.</summary>
    public WriteAheadLogOptions CreateLogOptions(long segmentSizeBytes) =>
        new() { ClusterId = ClusterId, Member = Member, Incarnation = Incarnation, SegmentSizeBytes = segmentSizeBytes };

    /// <summary>Returns the file's text: one field per line, then a checksum.</summary>
    public string ToText()
    {
        string text = $"{Title} {(IsReset ? ResetFormat : Era == 0 ? InitialFormat : EraFormat)}\n"
            + $"cluster {ClusterId:x16}\nmember {Member.Value:x16}\nname {MemberName}\nincarnation {Incarnation:x16}\n";
        if (Era != 0)
            text += $"era {Era:x16}\nconfigured {ConfiguredClusterId:x16}\n";
        if (IsReset)
            text += ResetLine + "\n";
        return AddChecksum(text);
    }

    private static IdentityFile Parse(string text, string path)
    {
        string[] lines = text.Split('\n');
        int? format = FormatVersions.ReadFromText(text, Title, NewestFormat, "the identity", path);

        // The lines are: title and format, cluster, member, name, incarnation, then era and configured (from format 2), reset (format 3),
        // and the checksum. The counts below include the empty string after the final newline.
        if (lines.Length >= 7 && lines[3].StartsWith("name ", StringComparison.Ordinal)
            && ParseHex(lines[1], "cluster ") is { } cluster && ParseHex(lines[2], "member ") is { } member
            && ParseHex(lines[4], "incarnation ") is { } incarnation && incarnation != 0)
        {
            var identity = new IdentityFile(cluster, new MemberId(member), lines[3]["name ".Length..], incarnation);
            if (format == InitialFormat && lines.Length == 7)
                return identity;
            bool isReset = format == ResetFormat && lines.Length == 10 && lines[7] == ResetLine;
            if (((format == EraFormat && lines.Length == 9) || isReset)
                && ParseHex(lines[5], "era ") is > 0 and <= int.MaxValue and var era && ParseHex(lines[6], "configured ") is { } configured)
            {
                return identity with { Era = (int)era, ConfiguredClusterId = configured, IsReset = isReset };
            }
        }

        throw CorruptionError(path);
    }

    private static StorageDamagedException CorruptionError(string path) =>
        new(path, 0, "the identity file is malformed, or its checksum is wrong");
}
