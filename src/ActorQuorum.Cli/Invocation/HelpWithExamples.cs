using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace ActorQuorum.Cli.Invocation;

/// <summary>
/// Prints the help of a command. It replaces the help of System.CommandLine, which cannot group commands, lists each command with its
/// whole description, and does not wrap redirected output.
/// </summary>
internal sealed class HelpWithExamples(IReadOnlyList<CommandGroup> groups) : SynchronousCommandLineAction
{
    private const int MaxWidth = 100;
    private const int MinWidth = 60;

    /// <summary>A longer label gets a line of its own, so that it does not narrow the descriptions of all other options.</summary>
    private const int MaxLabelWidth = 26;

    private const string Indent = "  ";

    private static readonly string[] TourExamples =
    [
        "aq cluster",
        "aq put greeting hello",
        "aq get greeting",
        "aq status",
        "aq debug --all",
        "aq bench put",
    ];

    // Show the help even if the rest of the line is wrong.
    public override bool ClearsParseErrors => true;

    public static void AddTo(RootCommand root, IReadOnlyList<CommandGroup> groups)
    {
        foreach (var help in root.Options.OfType<HelpOption>())
        {
            // Remove the Windows-style aliases of --help, so that shell completion does not suggest them.
            foreach (var windowsAlias in (string[])["-?", "/?", "/h"]) help.Aliases.Remove(windowsAlias);
            help.Description = "Show this help.";
            help.Action = new HelpWithExamples(groups);
        }

        foreach (var version in root.Options.OfType<VersionOption>()) version.Description = "Show the version.";
    }

    public override int Invoke(ParseResult parseResult)
    {
        var command = parseResult.CommandResult.Command;
        var output = parseResult.InvocationConfiguration.Output;
        var width = output == Console.Out && !Console.IsOutputRedirected && Console.WindowWidth > 0
            ? Math.Clamp(Console.WindowWidth, MinWidth, MaxWidth)
            : MaxWidth;
        var documented = command as DocumentedCommand;

        foreach (var line in Wrap(command.Description ?? "", width)) output.WriteLine(line);
        WriteSection(output, "Usage", UsageSyntax.GetUsages(command));
        WriteCommands(output, command);
        var arguments = command.Arguments.Select(argument => (UsageSyntax.GetLabel(argument), UsageSyntax.Describe(argument)));
        WriteSection(output, "Arguments", FormatColumns([.. arguments], width));
        var options = UsageSyntax.GetOptions(command).Select(option => (UsageSyntax.GetLabel(option), UsageSyntax.Describe(option)));
        WriteSection(output, "Options", FormatColumns([.. options], width));
        if (documented is { Details: { Count: > 0 } details })
        {
            output.WriteLine();

            // Indented lines are aligned by hand, and wrapping would remove their spaces.
            foreach (var line in details.SelectMany(text => text.StartsWith(' ') ? [text] : Wrap(text, width))) output.WriteLine(line);
        }

        WriteSection(output, "Examples", (documented?.Examples ?? TourExamples).SelectMany(WrapExample));
        if (UsageSyntax.GetSubcommands(command).Any())
        {
            output.WriteLine();
            output.WriteLine($"Run `{UsageSyntax.GetFullName(command)} COMMAND --help` for the details of a command.");
        }

        return ExitCode.Ok;
    }

    private static void WriteSection(TextWriter output, string title, IEnumerable<string> lines)
    {
        string[] all = [.. lines];
        if (all.Length == 0) return;
        output.WriteLine();
        output.WriteLine($"{title}:");
        foreach (var line in all) output.WriteLine(Indent + line);
    }

    private static IEnumerable<string> FormatColumns((string Label, string Text)[] rows, int width)
    {
        var labelWidth = rows.Select(row => row.Label.Length).Where(length => length <= MaxLabelWidth).DefaultIfEmpty().Max();
        foreach (var (label, text) in rows)
        {
            var hasOwnLine = label.Length > labelWidth;
            if (hasOwnLine) yield return label;
            var left = hasOwnLine ? "" : label;
            foreach (var line in Wrap(text, width - labelWidth - (2 * Indent.Length)))
            {
                yield return left.PadRight(labelWidth) + Indent + line;
                left = "";
            }
        }
    }

    /// <summary>Splits a long example before an option, with a shell's line continuation, so that it can still be pasted.</summary>
    private static IEnumerable<string> WrapExample(string example)
    {
        const string Continuation = " \\";
        var width = MaxWidth - Indent.Length;
        while (example.Length > width)
        {
            var end = example.LastIndexOf(" --", width - Continuation.Length, StringComparison.Ordinal);
            if (end <= Indent.Length) break;
            yield return example[..end] + Continuation;
            example = Indent + example[(end + 1)..];
        }

        yield return example;
    }

    private static IEnumerable<string> Wrap(string text, int width)
    {
        var line = "";
        foreach (var word in text.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (line.Length > 0 && line.Length + 1 + word.Length > width)
            {
                yield return line;
                line = "";
            }

            line = line.Length == 0 ? word : $"{line} {word}";
        }

        yield return line;
    }

    /// <summary>Lists each subcommand on one line. The commands of the root appear under the headings of their groups.</summary>
    private void WriteCommands(TextWriter output, Command parent)
    {
        Command[] commands = [.. UsageSyntax.GetSubcommands(parent)];
        if (commands.Length == 0) return;
        var nameWidth = commands.Max(command => command.Name.Length);
        string Format(Command command) => command.Name.PadRight(nameWidth) + Indent + UsageSyntax.GetSummary(command);
        if (parent is not RootCommand)
        {
            WriteSection(output, "Commands", commands.Select(Format));
            return;
        }

        foreach (var group in groups)
        {
            var members = commands.Where(command => Array.Exists(group.Commands, listed => listed.Name == command.Name));
            WriteSection(output, group.Title, members.Select(Format));
        }
    }
}
