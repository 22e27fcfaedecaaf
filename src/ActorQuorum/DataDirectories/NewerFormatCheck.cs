using ActorQuorum.Files;
using ActorQuorum.KeyValues.Snapshots;
using ActorQuorum.Log;
using ActorQuorum.Snapshots;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Searches the log and the snapshots for formats of a newer release (docs/storage.md, "Format versions"). It only reads, and runs before
/// recovery or a reset can change a file. Damage is ignored, because recovery reports it and a reset must still be possible.
/// </summary>
internal static class NewerFormatCheck
{
    /// <exception cref="NewerFormatException">A newer version wrote one of the files.</exception>
    public static void Run(IFileSystem files, string root, int era)
    {
        string snapshots = EraDirectories.GetSnapshotPath(root, era);
        foreach (string name in List(files, snapshots).Where(name => SnapshotFiles.ParseIndex(name) is not null))
            CheckSnapshot(files, Path.Combine(snapshots, name));

        string log = EraDirectories.GetLogPath(root, era);
        byte[] buffer = [];
        foreach (string name in List(files, log).Where(name => SegmentHeader.ParseFileName(name) is not null))
            CheckSegment(files, Path.Combine(log, name), ref buffer);
    }

    private static void CheckSnapshot(IFileSystem files, string path)
    {
        try
        {
            using var reader = new SnapshotReader(files.OpenRead(path), path, withHash: false);
            _ = KeyValueRestore.ReadHead(reader);
        }
        catch (SnapshotDamagedException)
        {
        }
    }

    private static void CheckSegment(IFileSystem files, string path, ref byte[] buffer)
    {
        using IFile file = files.OpenRead(path);
        int length = (int)Math.Min(file.Length, WriteAheadLogOptions.MaxSegmentBytes + WriteAheadLogOptions.RecordHardLimitBytes);
        if (buffer.Length < length)
            buffer = GC.AllocateUninitializedArray<byte>(length);
        ReadOnlySpan<byte> bytes = buffer.AsSpan(0, file.Read(0, buffer.AsSpan(0, length)));
        try
        {
            _ = SegmentHeader.Read(bytes, path, out uint crc);
            for (int at = SegmentHeader.SizeBytes; Record.TryRead(bytes, at, crc, out Record record) is null; at += record.SizeBytes)
                RecordFormat.ThrowIfNewer(record, path, at);
        }
        catch (StorageDamagedException)
        {
        }
    }

    private static IReadOnlyList<string> List(IFileSystem files, string directory)
    {
        try
        {
            return files.List(directory);
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }
    }
}
