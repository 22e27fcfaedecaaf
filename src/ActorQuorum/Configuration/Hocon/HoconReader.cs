namespace ActorQuorum.Configuration.Hocon;

/// <summary>
/// The entry point of the HOCON implementation: parses a file, and resolves it into a tree of <see cref="HoconValue"/>.
/// </summary>
internal static class HoconReader
{
    public static HoconObject ReadFile(string path) => Resolve([HoconFiles.Read(path, out _)]);

    /// <summary>Merges the layers and resolves all substitutions. Later layers override earlier ones.</summary>
    public static HoconObject Resolve(IReadOnlyList<ObjectNode> layers, Func<string, string?>? environment = null) =>
        new HoconResolver(layers, environment ?? Environment.GetEnvironmentVariable).Resolve();
}
