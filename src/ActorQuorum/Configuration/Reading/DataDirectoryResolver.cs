using ActorQuorum.Platform.Files;

namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Chooses the data directory of a node whose name comes from the command line, because several nodes may share a configuration file but
/// must never share a directory.
/// </summary>
/// <remarks>
/// The configured directory is used unchanged if it is specific to this node: its path contains or depends on the name, or it already holds
/// this node's data. Otherwise the name is appended, so with <c>-n n2</c>, <c>data</c> becomes <c>data/n2</c>. If the path ends in the node
/// name that the file sets, that segment is replaced instead, so <c>data/n1</c> also becomes <c>data/n2</c>.
/// </remarks>
internal static class DataDirectoryResolver
{
    private const string IdentityName = "identity";
    private const int MaxIdentityBytes = 4096;

    /// <param name="configured">The configured directory, resolved with this node's name.</param>
    /// <param name="configuredForOtherName">The same setting resolved with another name, to detect whether it depends on the name.</param>
    /// <param name="name">The name from the command line.</param>
    /// <param name="nameInFile">The node name in the file, if there is one.</param>
    public static string Resolve(string configured, string configuredForOtherName, string name, string? nameInFile)
    {
        if (name == nameInFile || configured != configuredForOtherName) return configured;
        var segments = configured.Split('/', '\\');
        if (segments.Contains(name)) return configured;
        var own = nameInFile is not null && segments[^1] == nameInFile
            ? configured[..^nameInFile.Length] + name
            : configured.TrimEnd('/', '\\') + GetSeparator(configured) + name;
        return BelongsTo(configured, name) && !File.Exists(Path.Combine(own, IdentityName)) ? configured : own;
    }

    /// <summary>Returns the separator to append. Windows' extended-length paths do not accept a forward slash.</summary>
    private static char GetSeparator(string path) => path.StartsWith(@"\\?\", StringComparison.Ordinal) ? '\\' : '/';

    /// <summary>
    /// Returns whether the directory's identity file has this node's name. The node validates that file fully when it opens the directory.
    /// </summary>
    private static bool BelongsTo(string directory, string name)
    {
        try
        {
            var identity = new FileInfo(Path.Combine(directory, IdentityName));
            return identity is { Exists: true, Length: > 0 and <= MaxIdentityBytes }
                && File.ReadLines(identity.FullName).Contains($"name {name}");
        }
        catch (Exception e) when (e.IsIOError || e is ArgumentException)
        {
            return false;
        }
    }
}
