using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Nodes;
using ActorQuorum.Cli.Output;
using ActorQuorum.Configuration.Loading;
using ActorQuorum.Configuration.Sources;

namespace ActorQuorum.Cli.Commands.Nodes;

/// <summary><c>config check</c>: validates a node's settings, and prints them with their sources.</summary>
internal static class ConfigCommand
{
    public static Command Build()
    {
        var configuration = new ConfigurationOptions();
        var changed = new Option<bool>("--changed") { Description = "Print only the settings that differ from their defaults." };
        var strict = new Option<bool>("--strict")
        {
            Description = "Treat missing files and includes, mismatched TLS files and peers without TLS as errors instead of warnings.",
        };
        var output = new OutputOption(OutputFormat.Simple);
        var check = new DocumentedCommand(
            "check",
            "Validates a node's configuration, and prints each setting with its source. Passwords are hidden. The command rejects the same "
            + "settings as `aq run`, but does not open a port or the data directory.",
            "aq config check -c config/n1.conf",
            "aq config check -c appsettings.json --changed")
        {
            configuration, changed, strict, output,
        };
        check.SetAction(async (parsed, _) =>
        {
            var options = configuration.Load(parsed);
            var settings = EffectiveSettings.List(configuration.GetSources(parsed), options);
            SettingsOutput.Print(
                [.. settings.Where(s => !parsed.GetValue(changed) || s.Source != EffectiveSettings.Default)], output.GetValue(parsed));
            List<string> warnings = [.. options.Warnings];
            if (!parsed.GetValue(strict)) options = DeploymentGaps.DowngradeToWarnings(options, warnings);
            var problems = await StartCheck.FindProblemsAsync(options);

            // Faults in the TLS files are errors with --strict, and warnings otherwise.
            var faults = parsed.GetValue(strict) ? problems : warnings;
            if (problems.Count == 0) faults.AddRange(StartCheck.FindTlsFaults(options));
            if (parsed.GetValue(strict)) problems.AddRange(new MergedSettings(configuration.GetSources(parsed)).MissingIncludes);
            foreach (var line in warnings.Except(problems).Concat(problems)) ErrorLine.Write(line);
            return problems.Count == 0 ? ExitCode.Ok : ExitCode.Usage;
        });
        return new DocumentedCommand("config", "Validates a node's configuration.", "aq config check -c config/n1.conf") { check };
    }
}
