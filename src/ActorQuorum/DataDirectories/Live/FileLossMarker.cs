using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// A marker file that a node writes when its files are deleted while it runs. It records how far the lost log went, so that the next start
/// neither bootstraps an empty cluster nor uses an outdated copy of the files (docs/internals/storage.md, "Files that disappear").
/// </summary>
/// <param name="Path">The marker's path: in the data directory, or next to it if the directory no longer exists.</param>
/// <param name="Incarnation">The ID of the lost directory.</param>
/// <param name="Term">The last term in its log.</param>
/// <param name="Vote">The vote in that term.</param>
/// <param name="LastIndex">The last entry in its log.</param>
/// <param name="Text">A sentence that describes the loss.</param>
internal sealed record FileLossMarker(string Path, ulong Incarnation, long Term, ulong Vote, long LastIndex, string Text)
{
    private const string Name = "files-lost";

    /// <summary>
    /// Returns the marker's path. A missing directory is not recreated, because the operator may want to move the original back.
    /// </summary>
    public static string GetPath(string root, bool hasDirectory) => hasDirectory
        ? System.IO.Path.Combine(root, Name)
        : $"{System.IO.Path.TrimEndingDirectorySeparator(root)}.{Name}";

    /// <summary>Returns the markers in and next to a data directory.</summary>
    public static List<FileLossMarker> Read(IFileSystem files, string root) =>
        [.. new[] { GetPath(root, true), GetPath(root, false) }.Select(path => Parse(path, HintFile.Read(files, path)))
            .OfType<FileLossMarker>()];

    public bool TryWrite(IFileSystem files) =>
        HintFile.TryWrite(files, Path, $"{Text}\n{Incarnation} {Term} {Vote} {LastIndex}\n", isDurable: true);

    /// <summary>
    /// Throws if the directory is empty and this node is the only configured member, because the node would then bootstrap an empty cluster
    /// in place of the lost one. A joining node, or one of several members, may start, because it gets the data from a leader.
    /// </summary>
    public void ThrowIfBootstrapping(IFileSystem files, string root, ClusterIdentity identity)
    {
        if (identity.IsJoining || identity.Members.Count > 1 || IdentityFile.Exists(files, root)) return;
        throw new DataDirectoryException(
            $"{Text} {root} is now empty, so {identity.Self.Name} would start a new cluster without data. Put the data directory back, "
            + "or restore a backup with `aq snapshot restore`. If the cluster has other members, start this node with --join. "
            + $"To start an empty cluster, delete {Path}.");
    }

    /// <summary>Throws if the directory is a copy of the lost one that lacks a vote or entries which the node had acknowledged.</summary>
    public void ThrowIfOutdatedCopy(string root, ulong incarnation, DurableState durable)
    {
        var (term, vote) = (durable.State.Term, durable.State.Vote.Value);

        // The directory is acceptable if it is a different one, or has a later term. In the same term, it must have the lost log's vote (0
        // means that there was none) and at least as many entries.
        if (incarnation != Incarnation || term > Term || (term == Term && (Vote == 0 || vote == Vote) && durable.LastIndex >= LastIndex))
            return;
        throw new DataDirectoryException(
            $"{Text} The log in {root} is older than the log that was lost: it ends at entry {durable.LastIndex} in term {term}, "
            + $"not at entry {LastIndex} in term {Term}. Put the newest files back. Otherwise "
            + (durable.LatestMembership().Members.Length == 1
                ? $"restore a backup, or delete {Path} to continue with the older data."
                : "run `aq reset` if the other members have a quorum, so that this node gets their data. "
                    + "If they have lost their data too, keep this directory for `aq recover`."));
    }

    /// <summary>Parses a marker. A marker that was only partly written still counts, because the loss has happened.</summary>
    private static FileLossMarker? Parse(string path, string? content)
    {
        if (content is null) return null;
        var lines = content.Split('\n');
        ulong[] numbers = [.. (lines.Length > 2 ? lines[^2] : "").Split(' ').Select(word => ulong.TryParse(word, out var n) ? n : 0)];
        return numbers is [var incarnation, var term, var vote, var index]
            ? new(path, incarnation, (long)term, vote, (long)index, lines[0])
            : new(path, 0, 0, 0, 0, "The node has lost files while it was running.");
    }
}
