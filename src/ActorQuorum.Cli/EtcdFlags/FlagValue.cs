using System.Globalization;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Hocon;

namespace ActorQuorum.Cli.EtcdFlags;

/// <summary>
/// The value of one etcd flag for <c>aq etcd</c>, with its origin (an argument, an environment variable or a line of the YAML file) for
/// error messages.
/// </summary>
internal sealed record FlagValue(Flag Flag, string Text, Origin Origin)
{
    /// <summary>Parses the value as a Boolean, with the spellings of Go and YAML.</summary>
    public bool IsOn => Text.ToLowerInvariant() switch
    {
        "true" or "t" or "1" or "yes" or "on" => true,
        "false" or "f" or "0" or "no" or "off" => false,
        _ => throw Error($"must be true or false, but is \"{Text}\"."),
    };

    public long Number => long.TryParse(Text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        ? number
        : throw Error($"must be a whole number, but is \"{Text}\".");

    public string[] Items => Text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>The source, with the key if the source is a line of a file.</summary>
    public string Source => Origin.Line > 0 ? $"{Flag.Name} ({Origin})" : Origin.File;

    public ConfigurationException Error(string problem) => Origin.Error(Origin.Line > 0 ? $"{Flag.Name} {problem}" : $"it {problem}");

    public ConfigurationException Reject(string why) => Error($"is rejected: {why}.");
}
