namespace ActorQuorum.Configuration.Sources;

/// <summary>Where a node's settings come from. Each source overrides the ones before it.</summary>
internal sealed record SettingSources
{
    /// <summary>The paths of HOCON or JSON files.</summary>
    public IReadOnlyList<string> Files { get; init; } = [];

    /// <summary>HOCON that is not in a file, or null.</summary>
    public string? Text { get; init; }

    /// <summary>Variables, flags and the like, with one list for each source.</summary>
    public IReadOnlyList<IReadOnlyList<Setting>> Layers { get; init; } = [];

    /// <summary>The name from <c>-n</c>. Unlike <c>node.name</c>, it also makes the data directory specific to the node.</summary>
    public string? NodeName { get; init; }

    /// <summary>The names of the process's variables. Those that look like settings, but are not read, are reported.</summary>
    public IReadOnlyList<string> VariableNames { get; init; } = [];

    /// <summary>The name of the sources in messages, if there is no file.</summary>
    public string Name { get; init; } = "configuration";
}
