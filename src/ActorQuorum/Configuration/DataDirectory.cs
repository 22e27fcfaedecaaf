namespace ActorQuorum.Configuration;

/// <summary>
/// Chooses the data directory of a node whose name comes from the command line. Several nodes may share a configuration file, but they
/// must never share a directory. The configured directory is therefore used as is only if it is specific to this node. Otherwise the
/// node's name is appended to the path, or replaces the last segment if that segment is the node name from the file.
/// </summary>
internal static class DataDirectory
{
    /// <param name="written">The configured directory, resolved with this node's name.</param>
    /// <param name="writtenForAnother">The same setting resolved with another name, to detect whether it depends on the name.</param>
    /// <param name="name">The name from the command line.</param>
    /// <param name="fileName">The node name in the file, if there is one.</param>
    public static string For(string written, string writtenForAnother, string name, string? fileName)
    {
        if (name == fileName || written != writtenForAnother) return written;
        var segments = written.Split('/', '\\');
        if (segments.Contains(name)) return written;
        return fileName is not null && segments[^1] == fileName
            ? written[..^fileName.Length] + name
            : written.TrimEnd('/', '\\') + "/" + name;
    }
}
