namespace ActorQuorum.Platform.Files;

/// <summary>An open file. It stays usable when someone deletes it, but what is written to it is then lost.</summary>
internal interface INamedFile
{
    /// <summary>Returns null if the path still leads to this file and its content. Otherwise returns a <see cref="FileChange"/>.</summary>
    string? FindChange() => null;
}

/// <summary>What has happened to a file, as the end of a sentence about it.</summary>
internal static class FileChange
{
    public const string Missing = "is missing";
    public const string Replaced = "was replaced";
    public const string Truncated = "was truncated";
}

/// <summary>Thrown when a running node finds that one of its files is gone.</summary>
internal sealed class FileLostException(string path, string change) : IOException($"{path} {change}");
