using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace ActorQuorum.Cli.Invocation;

internal sealed class HelpWithExamples(HelpAction defaultHelp) : SynchronousCommandLineAction
{
    private static readonly string[] TourExamples =
    [
        "aq cluster",
        "aq put greeting hello",
        "aq get greeting",
        "aq status",
        "aq debug --all",
        "aq bench put",
    ];

    public static void AddTo(RootCommand root)
    {
        foreach (var help in root.Options.OfType<HelpOption>())
        {
            // Remove the Windows-style aliases of --help, so that shell completion does not suggest them.
            foreach (var windowsAlias in (string[])["-?", "/?", "/h"]) help.Aliases.Remove(windowsAlias);
            if (help.Action is HelpAction defaultHelp)
                help.Action = new HelpWithExamples(defaultHelp);
        }
    }

    // Show the help even if the rest of the line is wrong.
    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        defaultHelp.Invoke(parseResult);
        var output = parseResult.InvocationConfiguration.Output;
        if (parseResult.CommandResult.Command is DocumentedCommand { Details: { Count: > 0 } details })
        {
            foreach (var line in details) output.WriteLine(line);
            output.WriteLine();
        }

        var examples = (parseResult.CommandResult.Command as DocumentedCommand)?.Examples ?? TourExamples;
        output.WriteLine("Examples:");
        foreach (var example in examples)
            output.WriteLine("  " + example);
        output.WriteLine();
        return ExitCode.Ok;
    }
}
