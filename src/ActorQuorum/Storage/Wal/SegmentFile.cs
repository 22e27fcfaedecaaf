using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// Crash-safe file operations for log segments and the small files of a data directory. A file is created atomically by writing a temporary
/// file, flushing it, renaming it, and flushing the directory.
/// </summary>
internal static class SegmentFile
{
    /// <summary>The suffix of temporary files. Recovery deletes any that a crash left behind.</summary>
    public const string TempSuffix = ".tmp";

    /// <summary>Creates a segment with only a header.</summary>
    /// <returns>The segment, open for appending.</returns>
    public static IFile Create(IFileSystem files, string directory, SegmentHeader header, out uint crc)
    {
        Span<byte> bytes = stackalloc byte[SegmentHeader.SizeBytes];
        crc = header.Write(bytes);
        return WriteAtomically(files, directory, SegmentHeader.GetFileName(header.Segment), bytes);
    }

    /// <summary>Writes a file durably, and replaces any older file with the same name.</summary>
    public static IFile WriteAtomically(IFileSystem files, string directory, string name, ReadOnlySpan<byte> bytes)
    {
        string path = Path.Combine(directory, name);
        string tempPath = path + TempSuffix;
        files.Delete(tempPath);
        using (IFile file = files.Open(tempPath, create: true))
        {
            file.Append(bytes);
            file.Flush();
        }

        files.Rename(tempPath, path);
        files.FlushDirectory(directory);
        return files.Open(path, create: false);
    }

    /// <summary>
    /// Deletes unneeded segments durably, oldest first, so that a crash leaves no gap in the log. If another process has a segment open,
    /// that segment and the later ones stay in the queue.
    /// </summary>
    public static void Delete(IFileSystem files, string directory, Queue<string> paths)
    {
        while (paths.TryPeek(out string? path) && files.TryDelete(path))
        {
            paths.Dequeue();
            files.FlushDirectory(directory);
        }
    }
}
