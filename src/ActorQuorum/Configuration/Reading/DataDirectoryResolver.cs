namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Chooses the data directory of a node whose name comes from the command line. Several nodes may share a configuration file, but they
/// must never share a directory. The configured directory is therefore used as is only if it is specific to this node. Otherwise the
/// node's name is appended to the path, or replaces the last segment if that segment is the node name from the file. A directory that
/// already has this node's data is specific to it.
/// </summary>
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

    /// <summary>In Windows' extended paths, a slash is no separator.</summary>
    private static char GetSeparator(string path) => path.StartsWith(@"\\?\", StringComparison.Ordinal) ? '\\' : '/';

    /// <summary>The node validates the identity file when it opens the directory.</summary>
    private static bool BelongsTo(string directory, string name)
    {
        try
        {
            var identity = new FileInfo(Path.Combine(directory, IdentityName));
            return identity is { Exists: true, Length: > 0 and <= MaxIdentityBytes }
                && File.ReadLines(identity.FullName).Contains($"name {name}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return false;
        }
    }
}
