using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Snapshots;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Guards against a downgrade: when a <see cref="DataDirectory"/> is opened, scans its log and snapshots for formats that only a newer
/// release can read, before recovery or a reset can change any file. Corruption is ignored here, because recovery reports it and a reset
/// must remain possible (docs/internals/formats.md, "Format versions").
/// </summary>
internal static class NewerFormatCheck
{
    /// <summary>Checks the log and snapshots of an era (a generation of the directory's data).</summary>
    /// <exception cref="NewerFormatException">A newer version wrote one of the files.</exception>
    public static void Run(IFileSystem files, string root, int era)
    {
        string snapshots = EraDirectories.GetSnapshotPath(root, era);
        foreach (string name in files.ListIfExists(snapshots).Where(name => SnapshotFiles.ParseIndex(name) is not null))
            CheckSnapshot(files, Path.Combine(snapshots, name));

        string log = EraDirectories.GetLogPath(root, era);
        foreach (string name in files.ListIfExists(log).Where(name => SegmentHeader.ParseFileName(name) is not null))
            CheckSegment(files, Path.Combine(log, name));
    }

    private static void CheckSnapshot(IFileSystem files, string path)
    {
        try
        {
            using var reader = new SnapshotReader(files.OpenRead(path), path, withHash: false);
            _ = StateHeader.Read(reader.Header.HasReferences ? new ReferenceReader(reader, values: null) : reader);
        }
        catch (SnapshotDamagedException)
        {
        }
    }

    private static void CheckSegment(IFileSystem files, string path)
    {
        using var segment = new SegmentWindow(files.OpenRead(path), path);
        try
        {
            _ = SegmentHeader.Read(segment.Read(0, SegmentHeader.SizeBytes), path, out uint crc);

            // TryReadRecord returns null after it has read a valid record.
            for (int at = SegmentHeader.SizeBytes; segment.TryReadRecord(at, crc, out Record record) is null; at += record.SizeBytes)
                RecordFormat.ThrowIfNewer(record, path, at);
        }
        catch (StorageDamagedException)
        {
        }
    }
}
