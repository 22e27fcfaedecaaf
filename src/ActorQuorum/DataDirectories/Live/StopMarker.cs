using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// The file that keeps a member stopped until an operator decides, however often a supervisor restarts it. The file's name contains the
/// incarnation, so <c>aq reset</c> and <c>aq recover</c> end its effect, and an empty file on a full disk still counts.
/// </summary>
internal sealed class StopMarker(IFileSystem files, string root, ulong incarnation)
{
    private readonly string _name = $"stopped-{incarnation:x16}";

    public string Path => System.IO.Path.Combine(root, _name);

    /// <summary>Stores the error for later starts, and returns it.</summary>
    public string Write(string error) => HintFile.TryWrite(files, Path, $"{error}\n", isDurable: true)
        ? error
        : $"{error} Turn off automatic restarts now, because {Path} could not be written.";

    /// <exception cref="DataDirectoryException">The marker exists.</exception>
    public void ThrowIfFound()
    {
        if (!files.List(root).Contains(_name)) return;
        throw new DataDirectoryException(HintFile.Read(files, Path) is [.., '\n'] error
            ? error.TrimEnd()
            : $"{Path} shows that this member was stopped to protect its data. See its earlier log, and docs/reference/recovery.md.");
    }
}
