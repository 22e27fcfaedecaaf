namespace ActorQuorum.Configuration;

/// <summary>Thrown when a configuration cannot be used. The message says where the problem is, and what to do.</summary>
public sealed class ConfigurationException : Exception
{
    /// <summary>Creates the exception. Its message starts with the file and the line.</summary>
    /// <param name="file">The file path, as specified by the caller or in an include.</param>
    /// <param name="line">The 1-based line number, or 0 if the source has no lines, such as the generic host's configuration.</param>
    /// <param name="problem">The problem and its solution.</param>
    /// <param name="innerException">The cause, if there is one.</param>
    public ConfigurationException(string file, int line, string problem, Exception? innerException = null)
        : base(line > 0 ? $"{file}:{line}: {problem}" : $"{file}: {problem}", innerException)
    {
        Problem = problem;
        File = file;
        Line = line;
    }

    /// <summary>The message without the file and line.</summary>
    internal string Problem { get; }

    /// <summary>The file with the problem.</summary>
    public string File { get; }

    /// <summary>The line with the problem, starting at 1, or 0 if the source has no lines.</summary>
    public int Line { get; }
}
