using System.Globalization;
using System.Text;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Voting.Epochs;

/// <summary>
/// Stores the latest epoch that a node of the broadcast election has accepted (the counterpart of Raft's durable term), so that fencing
/// tokens keep increasing across restarts. It uses a small, checksummed text file in the data directory. The file is replaced by an atomic
/// rename, so a crash leaves either the old or the new version intact.
/// </summary>
internal sealed class EpochFile(IFileSystem files, string directory, ulong clusterId, IDisposable directoryLock) : IEpochStore
{
    public const string Name = "epoch";
    public const string Title = "actorquorum-epoch";
    public const int Format = 1;

    private const string LockName = "lock";
    private const int MaxFileBytes = 4096;

    private bool _hasFailed;

    public VotingEpoch Current { get; private set; }

    /// <summary>Opens the data directory, or creates it.</summary>
    /// <exception cref="DataDirectoryException">
    /// The directory is in use by another process, belongs to another cluster, or contains a corrupt epoch file.
    /// </exception>
    /// <exception cref="NewerFormatException">A newer version wrote the epoch file.</exception>
    public static EpochFile Open(IFileSystem files, string directory, ulong clusterId)
    {
        files.CreateDirectory(directory);
        var directoryLock = files.TryLock(Path.Combine(directory, LockName)) ?? throw new DataDirectoryException(
            $"The data directory {directory} is in use by another process. Stop that process first, or give this node its own directory.");
        try
        {
            var file = new EpochFile(files, directory, clusterId, directoryLock);
            if (files.List(directory).Contains(Name)) file.Current = file.Read();
            return file;
        }
        catch
        {
            directoryLock.Dispose();
            throw;
        }
    }

    public void Save(VotingEpoch epoch)
    {
        if (_hasFailed)
            throw new IOException($"The node no longer writes to the data directory {directory}, because an earlier write failed.");

        // Set the flag in advance, so that it stays set if the write throws.
        _hasFailed = true;
        SegmentFile.WriteAtomically(files, directory, Name, Encoding.UTF8.GetBytes(ToText(epoch))).Dispose();
        Current = epoch;
        _hasFailed = false;
    }

    public void Dispose() => directoryLock.Dispose();

    private VotingEpoch Read()
    {
        var path = Path.Combine(directory, Name);
        using var file = files.OpenRead(path);
        var bytes = new byte[file.Length <= MaxFileBytes ? file.Length : throw CreateCorruptionError(path)];
        if (file.Read(0, bytes) != bytes.Length) throw CreateCorruptionError(path);

        // The previous process may have crashed before flushing the rename. The epoch must be durable before this node announces it.
        files.FlushDirectory(directory);
        return Parse(Encoding.UTF8.GetString(bytes), path);
    }

    private string ToText(VotingEpoch epoch)
    {
        var text = string.Create(
            CultureInfo.InvariantCulture,
            $"{Title} {Format}\ncluster {clusterId:x16}\nformation {epoch.Formation.Salt:x16}\n"
            + $"founded {epoch.Formation.FoundedMs}\ncounter {epoch.Counter}\n");
        return text + ChecksumLine(text);
    }

    private VotingEpoch Parse(string text, string path)
    {
        // The file has six lines (see ToText), each ending in a line feed, so splitting yields seven parts.
        var checksumAt = text.LastIndexOf("checksum ", StringComparison.Ordinal);
        var lines = text.Split('\n');
        if (checksumAt < 0 || text[checksumAt..] != ChecksumLine(text[..checksumAt])
            || FormatVersions.ReadFromText(text, Title, Format, "the epoch file", path) != Format || lines.Length != 7
            || !TryRead(lines[1], "cluster ", NumberStyles.AllowHexSpecifier, out var cluster)
            || !TryRead(lines[2], "formation ", NumberStyles.AllowHexSpecifier, out var formation)
            || !TryRead(lines[3], "founded ", NumberStyles.None, out var founded) || founded > long.MaxValue
            || !TryRead(lines[4], "counter ", NumberStyles.None, out var counter) || counter > long.MaxValue)
        {
            throw CreateCorruptionError(path);
        }

        return cluster == clusterId
            ? new(new((long)founded, formation), (long)counter)
            : throw new DataDirectoryException(
                $"The data directory {directory} belongs to cluster {cluster:x16}, but this node belongs to cluster {clusterId:x16}. "
                + "Correct node.data-dir or cluster.id.");
    }

    private static bool TryRead(string line, string label, NumberStyles style, out ulong value)
    {
        value = 0;
        return line.StartsWith(label, StringComparison.Ordinal)
            && ulong.TryParse(line.AsSpan(label.Length), style, CultureInfo.InvariantCulture, out value);
    }

    private static string ChecksumLine(string text) =>
        string.Create(CultureInfo.InvariantCulture, $"checksum {Crc32C.Append(0, Encoding.UTF8.GetBytes(text)):x8}\n");

    private static DataDirectoryException CreateCorruptionError(string path) => new(
        $"The file {path} is corrupt: its checksum does not match. It contains the latest epoch that this node knew. "
        + "Restore it from a backup. If another node of the cluster is running, you can move the file away instead: "
        + "this node then learns the epoch from that node.");
}
