using System.CommandLine;
using System.Text.RegularExpressions;
using ActorQuorum.Cli;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Docs.Tests;

/// <summary>Parses each <c>aq</c> command in the docs, without running it.</summary>
[Collection("Command line")] // All command trees share their options, so only one test at a time may build one.
public sealed partial class CommandTests
{
    private const string Program = "src/ActorQuorum.Cli";

    [Theory]
    [MemberData(nameof(Page.Names), MemberType = typeof(Page))]
    public void The_parser_accepts_every_command(string name)
    {
        foreach (var block in new Page(name).Blocks)
        {
            foreach (var command in block.Commands.SelectMany(ShellLine.Commands))
            {
                var place = $"{block.Place}: {string.Join(' ', command)}";
                if (GetAqArguments(command) is { } arguments) FindParseError(arguments).ShouldBeNull(place);
                MissingPaths(command).ShouldBeEmpty(place);
            }
        }
    }

    [Theory]
    [MemberData(nameof(Page.Names), MemberType = typeof(Page))]
    public void Every_command_and_option_in_the_text_exists(string name)
    {
        var root = CommandLine.Build();
        foreach (Match code in InlineCommand().Matches(new Page(name).Prose))
        {
            Command command = root;
            var words = code.Groups["words"].Value.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            foreach (var word in words.TakeWhile(word => word != "--"))
            {
                if (word is ['-', _, ..])
                    GetOptionNames(root, command).ShouldContain(word.Split('=')[0], $"{name}: {code.Value}");
                else if (command.Subcommands.FirstOrDefault(next => next.Name == word || next.Aliases.Contains(word)) is { } next)
                    command = next;
                else if (command.Subcommands.Count > 0)
                    word.ShouldMatch("^[A-Z…]", $"{name}: {code.Value}");
            }
        }
    }

    private static IEnumerable<string> GetOptionNames(Command root, Command command) =>
        root.Options.Concat(command.Options).SelectMany(option => option.Aliases.Prepend(option.Name));

    /// <summary>Returns the arguments passed to <c>aq</c>, directly or through <c>dotnet run</c>; null for other programs.</summary>
    private static string[]? GetAqArguments(string[] command) => command switch
    {
        ["aq", .. var arguments] => arguments,
        ["dotnet", "run", ..] when command.Contains(Program) => [.. command.SkipWhile(word => word != "--").Skip(1)],
        _ => null,
    };

    private static string? FindParseError(string[] arguments)
    {
        var parsed = CommandLine.Build().Parse(arguments, new ParserConfiguration { ResponseFileTokenReplacer = null });
        return MisspelledOptions.Find(parsed) ?? (parsed.Errors is [var first, ..] ? first.Message : null);
    }

    /// <summary>Returns the repository paths in a <c>dotnet</c> command that do not exist.</summary>
    private static IEnumerable<string> MissingPaths(string[] command) =>
        command is ["dotnet", ..]
            ? command.Where(word => ProjectPath().IsMatch(word) && !Path.Exists(Path.Combine(Repository.Root, word)))
            : [];

    [GeneratedRegex(@"^(src|tests|samples)/|\.sln$")]
    private static partial Regex ProjectPath();

    [GeneratedRegex("`aq (?<words>[^`]+)`")]
    private static partial Regex InlineCommand();
}
