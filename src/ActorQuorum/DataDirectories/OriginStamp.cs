using System.Text;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Tells a data directory from a copy of its files. The file holds its own time of creation, which a copy does not get. Each start
/// creates it again, so that older files which are copied over the directory do not match either. A copy of a whole disk matches.
/// </summary>
internal sealed class OriginStamp
{
    private readonly LocalFileSystem _files = new();
    private readonly string _prefix;

    private OriginStamp(string root, ulong incarnation)
    {
        Path = System.IO.Path.Combine(root, "origin");
        _prefix = $"{incarnation:x16} ";
    }

    public string Path { get; }

    /// <summary>Returns the stamp if the directory is a copy. Otherwise renews it, and returns null.</summary>
    public static OriginStamp? FindCopy(string root, ulong incarnation)
    {
        var stamp = new OriginStamp(root, incarnation);
        if (stamp.IsCopy()) return stamp;
        stamp.Renew();
        return null;
    }

    /// <summary>Marks the directory as the original. That needs no flush, because a missing or partial file means the same.</summary>
    public void Renew()
    {
        try
        {
            _files.Delete(Path);
            using var file = _files.Open(Path, create: true);
            file.Append(Encoding.ASCII.GetBytes(GetExpectedText() ?? ""));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A full disk must not keep the node from starting.
        }
    }

    private bool IsCopy() =>
        HintFile.Read(_files, Path) is [.., '\n'] text && text.StartsWith(_prefix, StringComparison.Ordinal) && text != GetExpectedText();

    private string? GetExpectedText() => FileIdentity.FindBirth(Path) is { } birth ? $"{_prefix}{birth:x16}\n" : null;
}
