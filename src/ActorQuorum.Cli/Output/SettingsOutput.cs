using ActorQuorum.Configuration.Loading;

namespace ActorQuorum.Cli.Output;

/// <summary>Prints settings with their sources. The simple format is valid HOCON.</summary>
internal static class SettingsOutput
{
    // Longer lines are not used to align the comments.
    private const int MaxColumn = 72;

    public static void Print(EffectiveSetting[] settings, OutputFormat format)
    {
        if (format == OutputFormat.Json)
        {
            JsonOutput.Print(settings, setting => new()
            {
                ["key"] = setting.Key,
                ["value"] = setting.Value,
                ["source"] = setting.Source,
            });
        }
        else if (format == OutputFormat.Table)
        {
            Tables.Print(["key", "value", "source"], settings, setting => [setting.Key, setting.Value, setting.Source]);
        }
        else
        {
            var lines = Array.ConvertAll(settings, setting => $"{setting.Key} = {setting.Value}");
            var width = lines.Select(line => line.Length).Where(length => length <= MaxColumn).DefaultIfEmpty().Max();
            foreach (var (line, setting) in lines.Zip(settings)) Console.WriteLine($"{line.PadRight(width)}  # {setting.Source}");
        }
    }
}
