using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// A marker file that keeps a member from starting until an operator intervenes, however often a supervisor restarts it. It protects data
/// that may be the only copy of acknowledged writes.
/// </summary>
/// <remarks>
/// The file's name contains the directory's incarnation (ID), so it no longer applies after <c>aq reset</c> or <c>aq recover</c>, which
/// assign a new one. It also works if a full disk has left it empty.
/// </remarks>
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
