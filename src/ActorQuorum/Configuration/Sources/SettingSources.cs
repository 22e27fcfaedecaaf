namespace ActorQuorum.Configuration.Sources;

/// <summary>
/// The sources of a node's configuration, which <see cref="MergedSettings"/> merges. Each source overrides the ones before it.
/// </summary>
internal sealed record SettingSources
{
    /// <summary>The paths of HOCON or JSON files.</summary>
    public IReadOnlyList<string> Files { get; init; } = [];

    /// <summary>HOCON that is not in a file, or null.</summary>
    public string? Text { get; init; }

    /// <summary>The flat sources, such as environment variables and command-line flags, with one list for each source.</summary>
    public IReadOnlyList<IReadOnlyList<Setting>> Layers { get; init; } = [];

    /// <summary>The name from <c>-n</c>. Unlike <c>node.name</c>, it also makes the data directory specific to the node.</summary>
    public string? NodeName { get; init; }

    /// <summary>The names of the process's environment variables, to warn about those that look like settings but have no effect.</summary>
    public IReadOnlyList<string> VariableNames { get; init; } = [];

    /// <summary>The name of the sources in messages, if there is no file.</summary>
    public string Name { get; init; } = "configuration";
}
