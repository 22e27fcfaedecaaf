using System.CommandLine;
using System.CommandLine.Completions;

namespace ActorQuorum.EndToEnd.Tests.Releases.Api;

/// <summary>Lists the commands, arguments and options of a parser, with their aliases and values. Hidden ones count too.</summary>
internal static class CommandItems
{
    public static IEnumerable<string> List(RootCommand root) => List(root, "aq");

    private static IEnumerable<string> List(Command command, string path) =>
    [
        $"command {path}",
        .. command.Arguments.SelectMany((argument, index) => List(argument, $"{path} #{index + 1}")),
        .. command.Options.SelectMany(option => List(option, path)),
        .. command.Subcommands.SelectMany(inner => List(inner, $"{path} {inner.Name}")),
        .. command.Subcommands.SelectMany(inner => inner.Aliases.Select(alias => $"command {path} {alias} = {inner.Name}")),
    ];

    private static IEnumerable<string> List(Argument argument, string path) =>
    [
        $"argument {path}{(argument.Arity.MaximumNumberOfValues > 1 ? "..." : "")}",
        .. argument.Arity.MinimumNumberOfValues == 0 || argument.HasDefaultValue ? [$"argument {path} optional"] : Array.Empty<string>(),
        .. ListValues(argument, path),
    ];

    private static IEnumerable<string> List(Option option, string path)
    {
        var isFlag = option.Arity.MinimumNumberOfValues == 0;
        return
        [
            $"option {path} {option.Name}{(isFlag ? "" : " VALUE")}",
            .. option.Aliases.Select(alias => $"option {path} {alias} = {option.Name}"),
            .. isFlag ? [] : ListValues(option, $"{path} {option.Name}"),
        ];
    }

    private static IEnumerable<string> ListValues(Symbol symbol, string path) =>
        symbol.GetCompletions(CompletionContext.Empty).Select(value => $"value {path} {value.Label}");
}
