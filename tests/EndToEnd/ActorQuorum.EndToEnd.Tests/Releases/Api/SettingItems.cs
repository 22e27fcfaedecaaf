using System.Text.RegularExpressions;
using ActorQuorum.Configuration;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.EndToEnd.Tests.Releases.Api;

/// <summary>Lists each key of a <c>reference.conf</c> as lines of HOCON: one with its default, and one for each named value.</summary>
internal static partial class SettingItems
{
    private const string Root = "actorquorum";

    /// <summary>The required settings, and those that make the node read the other keys of their section.</summary>
    private const string Base = """
        actorquorum {
          node.name = n1
          cluster { id = test, members.n1 { peer = "127.0.0.1:7101", client = "127.0.0.1:2391" } }
          logging.file.path = n1.log
          metrics.otlp.endpoint = "http://127.0.0.1:4318/v1/metrics"
        }

        """;

    public static IEnumerable<string> List(string referenceFile) =>
        new ConfigurationBuilder().AddHoconFile(referenceFile).Build().GetSection(Root).AsEnumerable(makePathsRelative: true)
            .Select(pair => (Key: pair.Key.Replace(':', '.'), pair.Value))
            .SelectMany(pair => ListValues(pair.Key, pair.Value).Select(value => $" = \"{value}\"").Prepend("")
                .Select(suffix => $"setting {pair.Key}{suffix}"));

    /// <summary>Returns the error for one setting, such as <c>runtime = pool</c>, or null.</summary>
    private static string? FindProblem(string setting)
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, $"{Base}{Root}.{setting}");
            NodeOptionsReader.Load(file);
            return null;
        }
        catch (ConfigurationException error)
        {
            return error.Message;
        }
        finally
        {
            File.Delete(file);
        }
    }

    private static IEnumerable<string> ListValues(string key, string? defaultValue)
    {
        // The error for a wrong value names the allowed ones. Some of them are valid only together with other settings.
        var choices = Choices().Match(FindProblem($"{key} = no-such-value") ?? "").Groups["choices"].Value.Split(", ");
        return choices.Append(defaultValue ?? "").Where(value => value.Length > 0 && FindProblem($"{key} = \"{value}\"") is null);
    }

    [GeneratedRegex("must be one of (?<choices>.+), but is")]
    private static partial Regex Choices();
}
