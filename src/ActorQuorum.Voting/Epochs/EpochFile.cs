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
        var text = ChecksummedText.Read(files, path, MaxFileBytes) ?? throw CreateCorruptionError(path);

        // The previous process may have crashed before flushing the rename. The epoch must be durable before this node announces it.
        files.FlushDirectory(directory);
        return Parse(text, path);
    }

    private string ToText(VotingEpoch epoch) => ChecksummedText.AddChecksum(
        $"{Title} {Format}\ncluster {clusterId:x16}\nformation {epoch.Formation.Salt:x16}\n"
        + $"founded {epoch.Formation.FoundedMs}\ncounter {epoch.Counter}\n");

    private VotingEpoch Parse(string text, string path)
    {
        // The file has six lines (see ToText), each ending in a line feed, so splitting yields seven parts.
        var lines = text.Split('\n');
        if (FormatVersions.ReadFromText(text, Title, Format, "the epoch file", path) != Format || lines.Length != 7
            || ChecksummedText.ParseHex(lines[1], "cluster ") is not { } cluster
            || ChecksummedText.ParseHex(lines[2], "formation ") is not { } formation
            || ChecksummedText.ParseNumber<long>(lines[3], "founded ") is not { } founded
            || ChecksummedText.ParseNumber<long>(lines[4], "counter ") is not { } counter)
        {
            throw CreateCorruptionError(path);
        }

        return cluster == clusterId
            ? new(new(founded, formation), counter)
            : throw new DataDirectoryException(
                $"The data directory {directory} belongs to cluster {cluster:x16}, but this node belongs to cluster {clusterId:x16}. "
                + "Correct node.data-dir or cluster.id.");
    }

    private static DataDirectoryException CreateCorruptionError(string path) => new(
        $"The file {path} is corrupt: its checksum does not match. It contains the latest epoch that this node knew. "
        + "Restore it from a backup. If another node of the cluster is running, you can move the file away instead: "
        + "this node then learns the epoch from that node.");
}
