using System.Text;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Detects that a data directory is a file-level copy, such as one restored by a backup tool. A copy may lack votes and entries that the
/// member has acknowledged, so the member cannot be trusted until it has caught up.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>The stamp file <c>origin</c> contains its own file system creation time, which copying does not preserve. A mismatch reveals a
/// copy. (A copy of a whole disk is not detected.)</item>
/// <item>The node recreates the stamp periodically, so that older files copied over the directory do not match either.</item>
/// <item>A detected copy gets a marker file, <c>copied</c>, until it has caught up.</item>
/// <item>An operator confirms that a copy is up to date by deleting the stamp. The marker distinguishes that from a directory that never
/// had a stamp.</item>
/// </list>
/// </remarks>
internal sealed class OriginStamp
{
    public static readonly TimeSpan RenewalPeriod = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly LocalFileSystem _files = new();
    private readonly string _prefix;
    private readonly string _markerPath;
    private bool _isClosed;

    /// <summary>Checks whether the directory is a copy, and renews the stamp if it is not.</summary>
    /// <remarks>The stamp's first line has the directory's incarnation (unique ID) and the file's creation time.</remarks>
    public OriginStamp(string root, ulong incarnation)
    {
        Path = System.IO.Path.Combine(root, "origin");
        _prefix = $"{incarnation:x16} ";
        _markerPath = System.IO.Path.Combine(root, "copied");
        var hasMismatch = HasCreationTimeMismatch();
        var isMarked = HintFile.Read(_files, _markerPath) == _prefix;
        if (hasMismatch && !isMarked) HintFile.TryWrite(_files, _markerPath, _prefix, isDurable: true);
        IsCopy = hasMismatch || isMarked;
        IsCopyConfirmed = isMarked && !hasMismatch;
        if (!IsCopy) Renew();
    }

    public string Path { get; }

    /// <summary>Whether the directory was detected as a copy, and <see cref="Renew"/> has not been called since.</summary>
    public bool IsCopy { get; private set; }

    /// <summary>
    /// Whether an operator has confirmed that the copy is up to date: an earlier start detected the copy, and the stamp has been deleted
    /// since.
    /// </summary>
    public bool IsCopyConfirmed { get; }

    /// <summary>Renews the stamp for the last time unless the directory is a copy.</summary>
    public void Close()
    {
        lock (_gate)
        {
            if (!IsCopy) Renew();
            _isClosed = true;
        }
    }

    /// <summary>
    /// Recreates the stamp, which marks the directory as the original. No flush is needed, because a missing or partial stamp also counts
    /// as the original.
    /// </summary>
    public void Renew()
    {
        using var held = _gate.EnterScope();
        if (_isClosed) return;
        IsCopy = false;
        try
        {
            _files.Delete(_markerPath);
            _files.Delete(Path);
            if (OperatingSystem.IsWindows())
            {
                // NTFS gives a new file the creation time of a file that had its name in the last 15 seconds ("tunneling").
                _files.Open(Path, create: true).Dispose();
                File.SetCreationTimeUtc(Path, DateTime.UtcNow);
            }

            using (var file = _files.Open(Path, create: true))
                file.Append(Encoding.ASCII.GetBytes(GetExpectedText() is { } text ? $"{text}\n" : ""));

            // Outside Linux, a file system may report the time of the last write as the creation time. Every start would then look like a
            // copy, so go without a stamp.
            if (!OperatingSystem.IsLinux() && HasCreationTimeMismatch()) _files.Delete(Path);
        }
        catch (Exception e) when (e.IsIOError)
        {
            // A full disk must not keep the node from starting.
        }
    }

    private bool HasCreationTimeMismatch() =>
        HintFile.Read(_files, Path)?.Split('\n') is [var text, _]
        && text.StartsWith(_prefix, StringComparison.Ordinal) && text != GetExpectedText();

    private string? GetExpectedText() => FileIdentity.FindCreationTime(Path) is { } creationTime ? $"{_prefix}{creationTime:x16}" : null;
}
