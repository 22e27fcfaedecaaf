using System.CommandLine;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Sources;

namespace ActorQuorum.Cli.Invocation;

/// <summary>
/// The command-line options that supply a node's settings: <c>--config</c>, <c>--name</c> and <c>--set</c>. Environment variables override
/// the files, and <c>--set</c> overrides both.
/// </summary>
internal sealed class ConfigurationOptions : IOptionGroup
{
    private readonly Option<string[]> _files = new("--config", "-c")
    {
        Description = "The node's configuration, as a HOCON file or an appsettings.json. Can be repeated. Environment variables that begin "
            + $"with {EnvironmentSettings.Prefix} override the files.",
        HelpName = "FILE",
    };

    private readonly Option<string?> _name = new("--name", "-n")
    {
        Description = "The name of the node [default: node.name in the configuration].", HelpName = "NAME",
    };

    private readonly Option<string[]> _settings = new("--set")
    {
        Description = "Override a setting, as in election.timeout=1s. Can be repeated.", HelpName = "KEY=VALUE",
    };

    public ConfigurationOptions() => _settings.Validators.Add(result =>
    {
        if (result.Tokens.Any(token => token.Value.IndexOf('=') < 1))
            result.AddError("--set needs KEY=VALUE, such as election.timeout=1s.");
    });

    public IEnumerable<Symbol> Symbols => [_files, _name, _settings];

    /// <summary>Whether the command line has a file or a setting.</summary>
    public bool IsGiven(ParseResult parsed) => parsed.GetValue(_files) is [_, ..] || parsed.GetValue(_settings) is [_, ..];

    public string? GetName(ParseResult parsed) => parsed.GetValue(_name);

    /// <summary>
    /// Returns these options as arguments, followed by additional <c>--set</c> options, for printing a suggested command. Passwords are
    /// hidden.
    /// </summary>
    public IEnumerable<string> ToArguments(ParseResult parsed, IEnumerable<string> settings) =>
    [
        .. (parsed.GetValue(_files) ?? []).SelectMany(file => (string[])["-c", file]),
        .. GetName(parsed) is { } name ? ["-n", name] : (string[])[],
        .. (parsed.GetValue(_settings) ?? []).Select(HidePassword).Concat(settings).SelectMany(setting => (string[])["--set", setting]),
    ];

    /// <summary>Whether the command line or the environment supplies any configuration.</summary>
    public bool HasSource(ParseResult parsed) => IsGiven(parsed) || GetSources(parsed).Layers.Any(layer => layer.Count > 0);

    public SettingSources GetSources(ParseResult parsed)
    {
        var variables = EnvironmentSettings.GetVariables();
        return new()
        {
            Files = parsed.GetValue(_files) ?? [],
            Layers = [EnvironmentSettings.Read(variables), [.. (parsed.GetValue(_settings) ?? []).Select(ToSetting)]],
            NodeName = parsed.GetValue(_name),
            VariableNames = [.. variables.Keys],
        };
    }

    /// <exception cref="CommandFailedException">There is no source.</exception>
    /// <exception cref="ConfigurationException">A source is invalid.</exception>
    public NodeOptions Load(ParseResult parsed) => HasSource(parsed)
        ? NodeOptionsReader.Load(GetSources(parsed))
        : throw CommandFailedException.Usage(
            $"there is no configuration: pass --config FILE, or set environment variables such as {EnvironmentSettings.Prefix}NODE__NAME, "
            + "with two underscores between the parts.");

    private static string HidePassword(string word)
    {
        var key = word.Split('=')[0];
        return key.Contains("password", StringComparison.OrdinalIgnoreCase) ? $"{key}=PASSWORD" : word;
    }

    private static Setting ToSetting(string word)
    {
        var parts = word.Split('=', 2, StringSplitOptions.TrimEntries);
        return Setting.Create(parts[0], parts[1] == "null" ? null : parts[1], $"--set {parts[0]}");
    }
}
