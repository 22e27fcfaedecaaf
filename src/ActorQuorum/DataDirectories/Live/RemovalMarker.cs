using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// The file that records a removal which the member's own log lacks. Its name contains the incarnation, so <c>aq reset</c>, <c>aq solo</c>
/// and <c>aq recover</c> end its effect. It is empty, so that it fits on a full disk.
/// </summary>
internal sealed class RemovalMarker(IFileSystem files, string root, ulong incarnation)
{
    private readonly string _path = Path.Combine(root, $"removed-{incarnation:x16}");

    public bool Exists => HintFile.Read(files, _path) is not null;

    public void Set(bool isRemoved)
    {
        try
        {
            if (isRemoved) HintFile.TryWrite(files, _path, "", isDurable: true);
            else files.Delete(_path);
            files.FlushDirectory(root);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The first leader after the next start ends the file's effect again.
        }
    }
}
