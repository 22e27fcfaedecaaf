using System.Globalization;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// A hint file that records which store revision some recent log entries produced, so that a restarted node can verify that replaying its
/// log gives the same revisions.
/// </summary>
/// <remarks>
/// A file that is corrupt, or that dates from before a reset, restore or recovery, is treated as empty. This class is not thread-safe
/// (docs/internals/formats.md, "Hint files").
/// </remarks>
internal sealed class RevisionHintFile(IFileSystem files, string root, ulong incarnation)
{
    public const string FileName = "revisions";

    private readonly string _path = Path.Combine(root, FileName);
    private RevisionMark[] _saved = [];

    /// <summary>Returns the saved pairs of log index and revision.</summary>
    public RevisionMark[] Read()
    {
        var text = HintFile.Read(files, _path) ?? "";
        RevisionMark[] marks = [.. text.Split('\n').Select(Parse).OfType<RevisionMark>()];

        // Formatting the parsed pairs again verifies both the checksum and the directory's incarnation (unique ID).
        _saved = text == Format(marks) ? marks : [];
        return _saved;
    }

    public void Save(RevisionMark[] marks, bool isDurable = false)
    {
        if (!isDurable && marks.SequenceEqual(_saved)) return;
        if (HintFile.TryWrite(files, _path, Format(marks), isDurable)) _saved = marks;
    }

    private static RevisionMark? Parse(string line) =>
        line.Split(' ') is [var first, var second] && long.TryParse(first, CultureInfo.InvariantCulture, out var index)
        && long.TryParse(second, CultureInfo.InvariantCulture, out var revision)
            ? new(index, revision)
            : null;

    private string Format(RevisionMark[] marks)
    {
        var lines = string.Concat(marks.Select(mark => FormattableString.Invariant($"{mark.Index} {mark.Revision}\n")));
        return ChecksummedText.AddChecksum($"incarnation {incarnation:x16}\n{lines}");
    }
}
