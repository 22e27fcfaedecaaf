using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// A marker file that records that this member was removed from its cluster. It is needed when the removal never reached the member's own
/// log.
/// </summary>
/// <remarks>
/// The file's name contains the directory's incarnation (ID), so the marker no longer applies after a command that assigns a new
/// incarnation (<c>aq reset</c>, <c>aq solo</c> or <c>aq recover</c>). The file is empty, so that it can be created on a full disk.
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
        catch (Exception e) when (e.IsIOError)
        {
            // Ignore the error. A marker that could not be deleted does no lasting harm, because after its next start the node learns from
            // a leader that it is a member.
        }
    }
}
