using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using ActorQuorum.Cli.Commands.Clusters;
using ActorQuorum.Cli.Commands.Data;
using ActorQuorum.Cli.Commands.Nodes;
using ActorQuorum.Cli.Commands.Tools;
using ActorQuorum.Cli.Commands.Users;
using ActorQuorum.Configuration;

namespace ActorQuorum.Cli;

/// <summary>The command line with all its commands. An error prints one line and sets the exit code.</summary>
internal static class CommandLine
{
    public static RootCommand Build()
    {
        var root = new RootCommand("ActorQuorum: a few nodes elect one leader, keep one replicated log, and never disagree.")
        {
            RunCommand.Build(),
            ClusterCommand.Build(),
            VoteCommand.Build(),
            KeyCommands.BuildPut(),
            KeyCommands.BuildGet(),
            KeyCommands.BuildDelete(),
            TxnCommand.Build(),
            WatchCommand.Build(),
            KeyCommands.BuildCompact(),
            LeaseCommand.Build(),
            LockCommand.Build(),
            ElectCommand.Build(),
            StatusCommand.Build(),
            MembersCommand.Build(),
            MemberCommand.Build(),
            UserCommand.Build(),
            RoleCommand.Build(),
            AuthCommand.Build(),
            DebugCommand.Build(),
            SnapshotCommand.Build(),
            SoloCommand.Build(),
            ResetCommand.Build(),
            SoloCommand.BuildRecover(),
            CertsCommand.Build(),
            BenchCommand.Build(),
            SimulateCommand.Build(),
            CompletionCommand.Build(),
        };
        HelpWithExamples.AddTo(root);
        return root;
    }

    public static async Task<int> RunAsync(string[] args)
    {
        // Values can begin with @. By default, the parser would treat them as names of response files.
        var parsed = Build().Parse(args.Length == 0 ? ["--help"] : args, new ParserConfiguration { ResponseFileTokenReplacer = null });
        // A misspelled option changes the meaning of all words after it, so the parser's own errors would be misleading.
        var hasParseError = parsed.Action is ParseErrorAction;
        if (parsed.Action is not HelpWithExamples
            && (MisspelledOptions.Find(parsed)
                ?? (hasParseError ? MisspelledCommands.Find(parsed) ?? JoinErrors(parsed.Errors) : null)) is { } usageError)
        {
            WriteError($"{usageError} Try: {Usage(parsed)}");
            return ExitCode.Usage;
        }

        try
        {
            // Each command handles Ctrl-C and SIGTERM itself.
            return await parsed.InvokeAsync(new InvocationConfiguration
            {
                EnableDefaultExceptionHandler = false,
                ProcessTerminationTimeout = null,
            });
        }
        catch (CommandFailedException e)
        {
            WriteError(e.Message);
            return e.ExitCode;
        }
        catch (ConfigurationException e)
        {
            WriteError(e.Message);
            return ExitCode.Usage;
        }
    }

    public static void WriteError(string message) => Console.Error.WriteLine("aq: " + OneLine(message));

    private static string OneLine(string message) =>
        string.Join(' ', message.Split(['\r', '\n', '\t'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries));

    private static string JoinErrors(IEnumerable<ParseError> errors) => string.Join(" ", errors.Select(error => error.Message));

    private static string Usage(ParseResult parsed)
    {
        var words = "--help";
        for (var command = parsed.CommandResult;
            command?.Command is not (null or RootCommand);
            command = command.Parent as System.CommandLine.Parsing.CommandResult)
            words = $"{command.Command.Name} {words}";
        return $"aq {words}";
    }
}
