namespace ActorQuorum.Platform.Files;

/// <summary>
/// Detects when a storage file is deleted, truncated or replaced underneath a running node. It remembers a checksum of each file's first
/// bytes, which must never change, and therefore works on every file system. This class is not thread-safe.
/// </summary>
internal sealed class FileFingerprints(IFileSystem files)
{
    private const int HeadBytes = 64;

    private readonly Dictionary<string, (uint Crc, int Length)> _heads = [];

    /// <summary>
    /// Returns a <see cref="FileChange"/> constant if the file is missing, is shorter than <paramref name="minLength"/>, or begins
    /// differently than at the first call. Returns null otherwise, also after an I/O error that does not prove a change.
    /// </summary>
    public string? FindChange(string path, long minLength)
    {
        try
        {
            using var file = files.OpenReadAtOnce(path);
            if (file.Length < minLength) return FileChange.Truncated;
            var isKnown = _heads.TryGetValue(path, out var known);
            Span<byte> head = stackalloc byte[isKnown ? known.Length : (int)Math.Min(minLength, HeadBytes)];
            var crc = Crc32C.Append(0, head[..file.Read(0, head)]);
            if (!isKnown && !head.IsEmpty) _heads[path] = (crc, head.Length);
            return isKnown && known.Crc != crc ? FileChange.Replaced : null;
        }
        catch (Exception e) when (e.IsIOError)
        {
            return e is FileNotFoundException or DirectoryNotFoundException ? FileChange.Missing : null;
        }
    }

    /// <summary>Forgets the files that are no longer in use.</summary>
    public void KeepOnly(IEnumerable<string> paths)
    {
        foreach (var path in _heads.Keys.Except(paths).ToList()) _heads.Remove(path);
    }
}
