using System.Text.Unicode;
using ActorQuorum.TextFiles;

namespace ActorQuorum.Cli.Invocation;

/// <summary>Finds arguments that are not UTF-8, as in a script saved in Windows-1252. The runtime silently replaces their bytes.</summary>
internal static class InvalidArguments
{
    private const string RawArguments = "/proc/self/cmdline";

    /// <summary>Returns an error, or null. Only Linux can tell a replaced byte from a replacement character that was typed.</summary>
    public static string? Find(string[] args) =>
        Array.FindIndex(args, word => word.Contains('\uFFFD', StringComparison.Ordinal)) is >= 0 and var index
        && File.Exists(RawArguments) && !Utf8.IsValid(File.ReadAllBytes(RawArguments))
            ? $"argument {index + 1} has {SavedText.InvalidAdvice}. To store other bytes, use put --file."
            : null;
}
