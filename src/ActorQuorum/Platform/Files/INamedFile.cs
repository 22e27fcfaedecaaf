namespace ActorQuorum.Platform.Files;

/// <summary>
/// An open file that can check whether its path still refers to it. A file stays writable after it is deleted or replaced, but the writes
/// are then lost, so a node must detect this.
/// </summary>
internal interface INamedFile
{
    /// <summary>
    /// Returns null if the path still refers to this file and its content. Otherwise returns a <see cref="FileChange"/> constant.
    /// </summary>
    string? FindChange() => null;
}

/// <summary>The ways in which a file can have changed, worded to follow its path in an error message.</summary>
internal static class FileChange
{
    public const string Missing = "is missing";
    public const string Replaced = "was replaced";
    public const string Truncated = "was truncated";
}

/// <summary>Thrown when a running node finds that one of its files was deleted, replaced or truncated.</summary>
internal sealed class FileLostException(string path, string change) : IOException($"{path} {change}");
