using System.CommandLine;
using System.Text.Json;
using ActorQuorum.Cli;
using ActorQuorum.Cli.Simulations;
using ActorQuorum.Compatibility.Tests.Items;

namespace ActorQuorum.Compatibility.Tests;

public sealed class CommandLineTests
{
    private static readonly HashSet<string> s_commands = [.. CommandItems.List(CommandLine.Build())];

    private static readonly HashSet<string> s_variables =
    [
        .. VariableItems.List(Directory.EnumerateFiles(AppContext.BaseDirectory, "ActorQuorum*.dll")
            .Where(library => !library.EndsWith(".Tests.dll", StringComparison.Ordinal)
                && library != typeof(ChildProcess).Assembly.Location)
            .Append(ChildProcess.Aq)),
    ];

    [Fact]
    public void Released_commands_arguments_and_options_exist() =>
        ReleasedItems.AssertNoneIsLost(ReleasedItems.OfKind("command", "argument", "option").Except(s_commands));

    [Fact]
    public void Released_values_are_accepted() =>
        ReleasedItems.AssertNoneIsLost(ReleasedItems.OfKind("value").Except(s_commands).Where(item => !IsValueAccepted(item)));

    [Fact]
    public void Released_faults_are_accepted() =>
        ReleasedItems.AssertNoneIsLost(ReleasedItems.OfKind("fault").Where(item => !IsFaultAccepted(item)));

    [Fact]
    public void Released_environment_variables_are_used() =>
        ReleasedItems.AssertNoneIsLost(ReleasedItems.OfKind("variable").Except(s_variables));

    [Fact]
    public void New_commands_options_faults_and_variables_are_recorded() => ReleasedItems.AssertAreRecorded(
    [
        .. s_commands,
        .. s_variables,
        .. FaultNames.All.Split(", ").Select(name => $"fault raft {name}"),
        .. FaultNames.ParseVoting("all").Select(kind => $"fault constant {JsonNamingPolicy.KebabCaseLower.ConvertName(kind.ToString())}"),
    ]);

    /// <summary>Parses a value that the help no longer offers. Errors about the rest of the line do not count.</summary>
    private static bool IsValueAccepted(string item)
    {
        string[] words = [.. item.Split(' ').Skip(2).Where(word => word[0] != '#')];
        var parsed = CommandLine.Build().Parse(words, new ParserConfiguration());
        return parsed.UnmatchedTokens.Count == 0
            && !parsed.Errors.Any(error => error.SymbolResult?.Tokens.Any(token => token.Value == words[^1]) == true);
    }

    private static bool IsFaultAccepted(string item)
    {
        var words = item.Split(' ');
        return Record.Exception(() => words[1] == "raft" ? FaultNames.Parse(words[2]) : (object)FaultNames.ParseVoting(words[2])) is null;
    }
}
