using System.Text;

namespace ActorQuorum.Platform.Files;

/// <summary>
/// Reads and writes small hint files on a best-effort basis. A node works without them, so disk errors are returned as null or false and
/// never stop the node.
/// </summary>
internal static class HintFile
{
    private const int MaxBytes = 16 << 10;

    /// <summary>Returns null if the file is missing or cannot be read.</summary>
    public static string? Read(IFileSystem files, string path) =>
        ReadBytes(files, path, MaxBytes) is { } bytes ? Encoding.UTF8.GetString(bytes) : null;

    /// <inheritdoc cref="Read"/>
    public static byte[]? ReadBytes(IFileSystem files, string path, int maxBytes)
    {
        try
        {
            using var file = files.OpenReadAtOnce(path);
            var bytes = new byte[Math.Min(file.Length, maxBytes)];
            return bytes[..file.Read(0, bytes)];
        }
        catch (Exception e) when (e.IsIOError)
        {
            return null;
        }
    }

    public static bool TryWrite(IFileSystem files, string path, string text, bool isDurable)
    {
        try
        {
            var directory = Path.GetDirectoryName(path) is { Length: > 0 } parent ? parent : ".";
            if (isDurable) files.CreateDirectory(directory);
            files.Delete(path);
            using var file = files.Open(path, create: true);
            file.Append(Encoding.UTF8.GetBytes(text));
            if (!isDurable) return true;
            file.Flush();
            files.FlushDirectory(directory);
            return true;
        }
        catch (Exception e) when (e.IsIOError)
        {
            return false;
        }
    }
}
