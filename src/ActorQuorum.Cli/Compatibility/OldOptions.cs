using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Configuration.Reading;

namespace ActorQuorum.Cli.Compatibility;

/// <summary>Options and values of earlier releases. They still work, but the help does not show them.</summary>
internal static class OldOptions
{
    /// <summary><c>snapshot restore --yes</c>. It has no effect, because that command never asks for confirmation.</summary>
    public static Option<bool> CreateYes() => new("--yes", "-y") { Hidden = true };

    /// <summary><c>completion --command</c>: the name to complete, such as an alias.</summary>
    public static Option<string> CreateCommandName()
    {
        var option = new Option<string>("--command") { Hidden = true, DefaultValueFactory = _ => ThisProgram.Name };

        // The name becomes part of a shell script.
        option.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var name }] && (name.Length == 0 || !name.All(IsAllowedInName)))
                result.AddError($"--command: '{name}' must consist of letters, digits, '.', '-' and '_'.");
        });
        return option;
    }

    /// <summary>Makes <c>run --runtime</c> offer the current runtimes, and accept the former ones too. Case is ignored.</summary>
    public static void AcceptRuntimes(Option<string?> option)
    {
        option.CompletionSources.Add([.. SettingsReader.Runtimes.Keys]);
        option.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var name }] && LegacyRuntimeNames.Find(name) is null)
                result.AddError($"--runtime must be one of {string.Join(", ", SettingsReader.Runtimes.Keys)}, but is '{name}'.");
        });
    }

    /// <summary>Returns the current name of a fault of <c>simulate --faults</c>.</summary>
    public static string RenameFault(string name) => name == "rot" ? "damage-log" : name;

    private static bool IsAllowedInName(char c) => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_';
}
