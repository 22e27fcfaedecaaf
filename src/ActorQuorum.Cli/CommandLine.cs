using System.CommandLine;
using System.CommandLine.Invocation;
using ActorQuorum.Cli.Commands.Clusters;
using ActorQuorum.Cli.Commands.Data;
using ActorQuorum.Cli.Commands.Journals;
using ActorQuorum.Cli.Commands.Nodes;
using ActorQuorum.Cli.Commands.Tools;
using ActorQuorum.Cli.Commands.Users;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Native;
using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.RoleScripting;

namespace ActorQuorum.Cli;

/// <summary>
/// The top level of the <c>aq</c> command-line tool: it lists all commands, parses the arguments and runs the selected command. Errors are
/// reported as one line on standard error and an exit code.
/// </summary>
internal static class CommandLine
{
    /// <summary>All commands, in the groups and the order in which the help and the reference list them.</summary>
    public static IReadOnlyList<CommandGroup> Groups { get; } =
    [
        new("Keys and leases",
        [
            ("put", KeyCommands.BuildPut),
            ("get", KeyCommands.BuildGet),
            ("del", KeyCommands.BuildDelete),
            ("txn", TxnCommand.Build),
            ("watch", WatchCommand.Build),
            ("lease", LeaseCommand.Build),
            ("compact", KeyCommands.BuildCompact),
        ]),
        new("Locks and elections",
        [
            ("lock", LockCommand.Build),
            ("elect", ElectCommand.Build),
            ("vote", VoteCommand.Build),
        ]),
        new("Running nodes",
        [
            ("cluster", ClusterCommand.Build),
            ("run", RunCommand.Build),
            (EtcdCommand.Name, EtcdCommand.Build),
            ("config", ConfigCommand.Build),
        ]),
        new("Monitoring and diagnostics",
        [
            ("status", StatusCommand.Build),
            ("health", HealthCommand.Build),
            ("doctor", DoctorCommand.Build),
            ("debug", DebugCommand.Build),
        ]),
        new("Cluster administration",
        [
            ("members", MembersCommand.Build),
            ("member", MemberCommand.Build),
            ("certs", CertsCommand.Build),
            ("user", UserCommand.Build),
            ("role", RoleCommand.Build),
            ("auth", AuthCommand.Build),
        ]),
        new("Backup, migration and recovery",
        [
            ("snapshot", SnapshotCommand.Build),
            ("mirror", MirrorCommand.Build),
            ("recover", SoloCommand.BuildRecover),
            ("solo", SoloCommand.Build),
            ("reset", ResetCommand.Build),
            ("give-up", GiveUpCommand.Build),
        ]),
        new("Akka.Persistence",
        [
            ("journal", JournalCommand.Build),
        ]),
        new("Tools",
        [
            ("bench", BenchCommand.Build),
            ("simulate", SimulateCommand.Build),
            ("completion", CompletionCommand.Build),
        ]),
    ];

    /// <summary>Builds only the given command, which saves startup time and memory. If there is no such command, builds all.</summary>
    public static RootCommand Build(string? only = null)
    {
        var root = new RootCommand(
            "Runs and operates ActorQuorum, an etcd-compatible replicated key-value store with distributed locks and leader election.");
        foreach (var group in Groups)
            foreach (var (name, build) in group.Commands)
                if (name == only)
                    root.Add(build());
        if (root.Subcommands.Count == 0)
        {
            foreach (var group in Groups)
                foreach (var (_, build) in group.Commands)
                    root.Add(build());
        }

        HelpWithExamples.AddTo(root, Groups);
        return root;
    }

    public static async Task<int> RunAsync(string[] args)
    {
        // Apply the heap limits from environment variables and validate the raw arguments. Each returns an error message or null.
        if ((HeapVariables.Apply() ?? FindUndecodedArgument(args)) is { } invalid)
        {
            ErrorLine.Write(invalid);
            return ExitCode.Usage;
        }

        // Response files are disabled, because values can begin with @. Bundling is disabled for the etcd command, whose flags can have one
        // dash, so that -heartbeat-interval is not read as -h with a value.
        var syntax = new ParserConfiguration { ResponseFileTokenReplacer = null, EnablePosixBundling = args is not [EtcdCommand.Name, ..] };
        var parsed = Build(args.FirstOrDefault()).Parse(args.Length == 0 ? ["--help"] : args, syntax);

        // A misspelled option changes the meaning of all words after it, so the parser's own errors would be misleading.
        var hasParseError = parsed.Action is ParseErrorAction;
        if (parsed.Action is not HelpWithExamples
            && (MisspelledOptions.Find(parsed)
                ?? (hasParseError ? MisspelledCommands.Find(parsed) ?? string.Join(" ", parsed.Errors) : null)) is { } usageError)
        {
            ErrorLine.Write($"{usageError} Try: {UsageSyntax.GetFullName(parsed.CommandResult.Command)} --help");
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
            ErrorLine.Write(e.Message);
            return e.ExitCode;
        }
        catch (Exception e) when (e is ConfigurationException or UnusableScriptException)
        {
            ErrorLine.Write(e.Message);
            return ExitCode.Usage;
        }
        catch (Exception e) when (e.IsIOError)
        {
            ErrorLine.Write(e.Message);
            return ExitCode.Failed;
        }
        catch (OutOfMemoryException)
        {
            // An input within its size limit can still parse into many times its size, and a response has no limit.
            ErrorLine.Write(
                $"out of memory, with a heap of {Show.Size(HeapBudget.Process.TotalBytes)}: "
                + "give the command more memory, or let it handle less data at once.");
            return ExitCode.Failed;
        }
    }

    /// <summary>Returns an error for an argument that contains U+FFFD, with which the runtime replaces invalid bytes, or null.</summary>
    private static string? FindUndecodedArgument(string[] args)
    {
        var index = Array.FindIndex(args, argument => argument.Contains('\uFFFD'));
        if (index < 0) return null;
        return $"argument {index + 1} has a byte that is not valid UTF-8: save the script as UTF-8. To store other bytes, use put --file.";
    }
}
