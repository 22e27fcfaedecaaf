using System.Text;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Tells a data directory from a copy of its files. The file holds its own time of creation, which a copy does not get. The node
/// creates it again from time to time, so that older files which are copied over the directory do not match either.
/// A copy of a whole disk matches.
/// </summary>
internal sealed class OriginStamp
{
    public static readonly TimeSpan RenewalPeriod = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly LocalFileSystem _files = new();
    private readonly string _prefix;
    private bool _isClosed;

    /// <summary>Renews the stamp, unless the directory is a copy.</summary>
    public OriginStamp(string root, ulong incarnation)
    {
        Path = System.IO.Path.Combine(root, "origin");
        _prefix = $"{incarnation:x16} ";
        IsCopy = HasOtherBirth();
        if (!IsCopy) Renew();
    }

    public string Path { get; }

    public bool IsCopy { get; private set; }

    /// <summary>Renews the stamp of an original for the last time.</summary>
    public void Close()
    {
        lock (_gate)
        {
            if (!IsCopy) Renew();
            _isClosed = true;
        }
    }

    /// <summary>Marks the directory as the original. That needs no flush, because a missing or partial file means the same.</summary>
    public void Renew()
    {
        using var held = _gate.EnterScope();
        if (_isClosed) return;
        IsCopy = false;
        try
        {
            _files.Delete(Path);
            using (var file = _files.Open(Path, create: true)) file.Append(Encoding.ASCII.GetBytes(GetExpectedText() ?? ""));

            // Outside Linux, a file system can report the last write as the creation time. Each start would then look like a copy.
            if (!OperatingSystem.IsLinux() && HasOtherBirth()) _files.Delete(Path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A full disk must not keep the node from starting.
        }
    }

    private bool HasOtherBirth() =>
        HintFile.Read(_files, Path) is [.., '\n'] text && text.StartsWith(_prefix, StringComparison.Ordinal) && text != GetExpectedText();

    private string? GetExpectedText() => FileIdentity.FindBirth(Path) is { } birth ? $"{_prefix}{birth:x16}\n" : null;
}
