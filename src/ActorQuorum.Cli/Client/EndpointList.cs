using System.CommandLine.Parsing;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;

namespace ActorQuorum.Cli.Client;

/// <summary>Parses a comma-separated list of host:port addresses from <c>--endpoints</c> or the environment.</summary>
internal static class EndpointList
{
    /// <summary>The environment variables to use when <c>--endpoints</c> is omitted, in order of precedence.</summary>
    public static readonly string[] Variables = ["AQ_ENDPOINTS", "ETCDCTL_ENDPOINTS"];

    public static readonly string[] Default = ["127.0.0.1:2391", "127.0.0.1:2392", "127.0.0.1:2393"];

    private const int MaxCount = 64;

    public static string[] Parse(ArgumentResult result) => Parse("--endpoints", result.Tokens[0].Value, result.AddError);

    /// <summary>Returns the endpoints in the first of these environment variables that is set, or null.</summary>
    /// <exception cref="CommandFailedException">The environment variable has an invalid address.</exception>
    public static string[]? FromEnvironment()
    {
        foreach (var variable in Variables)
        {
            if (Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text)
                return Parse(variable, text);
        }

        return null;
    }

    /// <exception cref="CommandFailedException">The text has an invalid address.</exception>
    public static string[] Parse(string source, string text) => Parse(source, text, error => throw CommandFailedException.Usage(error));

    private static string[] Parse(string source, string text, Action<string> reportError)
    {
        var words = EndpointAddress.Split(text);
        if (words.Length is 0 or > MaxCount)
            reportError($"{source} must have 1 to {MaxCount} addresses, such as 127.0.0.1:2391,127.0.0.1:2392.");
        foreach (var word in words)
        {
            if (EndpointAddress.Parse(word) is null)
                reportError($"{source}: '{word}' is not host:port, such as 127.0.0.1:2391.");
        }

        return [.. words.Select(word => EndpointAddress.Parse(word) ?? word).Distinct()];
    }
}
