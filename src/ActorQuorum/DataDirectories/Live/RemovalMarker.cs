using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// A marker file that records that this member was removed from its cluster, for the case that its own log does not contain the removal.
/// </summary>
/// <remarks>
/// The file's name contains the directory's incarnation (ID), so it no longer applies after <c>aq reset</c>, <c>aq solo</c> or <c>aq
/// recover</c>, which assign a new one. It is empty, so that it can be created on a full disk.
/// </remarks>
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
            // Ignore the error. If an outdated marker remains, it is overridden again when the node hears from a leader after its next
            // start.
        }
    }
}
