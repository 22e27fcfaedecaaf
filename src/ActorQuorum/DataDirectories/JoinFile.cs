using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using static ActorQuorum.Platform.Files.ChecksummedText;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// The human-readable file that records which cluster a node has joined, so that restarts do not need <c>--join</c>. It also lists the
/// members to contact until the node's log contains the membership (docs/internals/formats.md, "Joined").
/// </summary>
internal static class JoinFile
{
    public const string Name = "joined";
    public const string Title = "actorquorum-join";
    public const int Format = 1;

    private const int MaxFileBytes = 64 << 10;
    private const string Placeholder = "-";

    /// <summary>Reads the file. Returns null if the node did not join a cluster.</summary>
    /// <exception cref="StorageDamagedException">The file is corrupt.</exception>
    /// <exception cref="NewerFormatException">A newer version wrote the file.</exception>
    public static ClusterJoin? Read(IFileSystem files, string directory)
    {
        if (!files.ListIfExists(directory).Contains(Name)) return null;
        var path = Path.Combine(directory, Name);
        var text = ChecksummedText.Read(files, path, MaxFileBytes) ?? throw CorruptionError(path);
        return Parse(text, path) ?? throw CorruptionError(path);
    }

    /// <summary>Durably writes the file. Call this method before writing the identity file.</summary>
    public static void Write(IFileSystem files, string directory, ClusterJoin join)
    {
        files.CreateDirectory(directory);
        SegmentFile.WriteAtomically(files, directory, Name, Encoding.UTF8.GetBytes(ToText(join))).Dispose();
    }

    private static string ToText(ClusterJoin join)
    {
        var members = join.Members.Select(member => $"member {member.Id.Value:x16} {OrPlaceholder(member.Name)} "
            + $"{OrPlaceholder(member.PeerAddress)} {OrPlaceholder(member.ClientAddress)}\n");
        return AddChecksum($"{Title} {Format}\ncluster {join.ClusterId:x16}\nself {join.Self.Value:x16}\n{string.Concat(members)}");
    }

    private static ClusterJoin? Parse(string text, string path)
    {
        var lines = text[..text.LastIndexOf("checksum ", StringComparison.Ordinal)].Split('\n', StringSplitOptions.RemoveEmptyEntries);
        if (FormatVersions.ReadFromText(text, Title, Format, "the join file", path) != Format || lines.Length < 4) return null;
        if (ParseHex(lines[1], "cluster ") is not { } cluster || ParseHex(lines[2], "self ") is not { } self) return null;
        var members = new List<MemberInfo>();
        foreach (var line in lines[3..])
        {
            var words = line.Split(' ');
            if (words is not ["member", { } id, { } name, { } peer, { } client] || ParseHex(id, "") is not { } number) return null;
            members.Add(new(new(number), OrEmpty(name), OrEmpty(peer), OrEmpty(client)));
        }

        return new(cluster, new(self), members);
    }

    private static string OrPlaceholder(string text) => text.Length == 0 || text.Any(char.IsWhiteSpace) ? Placeholder : text;

    private static string OrEmpty(string word) => word == Placeholder ? "" : word;

    private static StorageDamagedException CorruptionError(string path) =>
        new(path, 0, "the join file is malformed, or its checksum is wrong");
}
