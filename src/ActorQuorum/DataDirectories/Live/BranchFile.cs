using System.Globalization;
using ActorQuorum.Core.Raft.Copies;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>Stores a member's <see cref="HistoryBranch"/> as one line of three numbers.</summary>
/// <remarks>The file's name contains the directory's incarnation (ID), so it no longer applies after a reset or a recovery.</remarks>
internal sealed class BranchFile(IFileSystem files, string root, ulong incarnation)
{
    public string Path { get; } = System.IO.Path.Combine(root, $"branch-{incarnation:x16}");

    /// <summary>Returns null if the file is missing or incomplete.</summary>
    public HistoryBranch? Read() =>
        HintFile.Read(files, Path)?.Split(' ', '\n') is [var index, var term, var nextTerm, ""]
        && TryParse(index, out var lastIndex) && TryParse(term, out var lastTerm) && TryParse(nextTerm, out var next)
            ? new(lastIndex, lastTerm, next)
            : null;

    public bool TryWrite(HistoryBranch branch) => HintFile.TryWrite(
        files, Path, FormattableString.Invariant($"{branch.LastIndex} {branch.LastTerm} {branch.NextTerm}\n"), isDurable: true);

    private static bool TryParse(string text, out long number) => long.TryParse(text, CultureInfo.InvariantCulture, out number);
}
