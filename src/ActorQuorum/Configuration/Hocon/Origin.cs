namespace ActorQuorum.Configuration.Hocon;

/// <summary>
/// The file and line of a configuration value, for error messages. Other sources, such as environment variables, have a name and line 0.
/// </summary>
internal readonly record struct Origin(string File, int Line)
{
    public ConfigurationException Error(string problem, Exception? cause = null) => new(File, Line, problem, cause);

    public override string ToString() => Line > 0 ? $"{File}:{Line}" : File;
}
