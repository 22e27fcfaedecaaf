using System.CommandLine;
using ActorQuorum.Cli;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Docs.Tests;

/// <summary>Checks the layout of <c>--help</c> for every command, as it appears when the output is redirected.</summary>
[Collection("Command line")] // All command trees share their options, so only one test at a time may build one.
public sealed class HelpLayoutTests
{
    private const int MaxColumns = 100;

    [Fact]
    public void Every_visible_command_is_in_exactly_one_group()
    {
        var root = CommandLine.Build();
        var help = GetHelp(root, root);

        var listed = CommandLine.Groups.SelectMany(group => GetSection(help, group.Title)).Select(GetFirstWord);

        listed.ShouldBe(root.Subcommands.Where(command => !command.Hidden).Select(command => command.Name).Distinct(), ignoreOrder: true);
    }

    [Fact]
    public void A_list_of_subcommands_has_one_line_for_each()
    {
        var root = CommandLine.Build();
        foreach (var parent in GetDescendants(root).Where(command => command.Subcommands.Count > 0))
        {
            GetSection(GetHelp(root, parent), "Commands").Select(GetFirstWord)
                .ShouldBe(parent.Subcommands.Where(command => !command.Hidden).Select(command => command.Name), parent.Name);
        }
    }

    [Fact]
    public void No_line_of_any_help_exceeds_100_columns()
    {
        var root = CommandLine.Build();

        var tooLong =
            from command in GetDescendants(root).Prepend(root)
            from line in GetHelp(root, command)
            where line.Length > MaxColumns
            select $"{UsageSyntax.GetFullName(command)} --help: {line}";

        tooLong.ShouldBeEmpty();
    }

    [Fact]
    public void The_help_of_a_command_has_its_whole_description_and_all_options()
    {
        var root = CommandLine.Build();
        foreach (var command in GetDescendants(root))
        {
            var text = string.Join(' ', GetHelp(root, command).SelectMany(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)));

            text.ShouldStartWith(command.Description.ShouldNotBeNull(), Case.Sensitive);
            foreach (var option in command.Options.Where(option => !option.Hidden))
            {
                text.ShouldContain(option.Name, Case.Sensitive);
                text.ShouldContain(option.Description.ShouldNotBeNull().TrimEnd('.'), Case.Sensitive);
            }
        }
    }

    [Theory]
    [InlineData("get", "  aq get KEY [RANGE_END] [OPTIONS]")]
    [InlineData("member remove", "  aq member remove NAME|ID ... [OPTIONS]")]
    [InlineData("snapshot export", "  aq snapshot export BACKUP FILE --etcd [OPTIONS]")]
    [InlineData("cluster", "  aq cluster COMMAND [OPTIONS]")]
    [InlineData("cluster kill", "  --data-dir DIR  ")]
    [InlineData("certs", "[default: 365].")]
    public void The_help_shows_usage_inherited_options_and_defaults(string command, string expected) =>
        string.Join('\n', GetHelp(CommandLine.Build(), command.Split(' '))).ShouldContain(expected, Case.Sensitive);

    private static IEnumerable<Command> GetDescendants(Command parent) =>
        parent.Subcommands.SelectMany(command => GetDescendants(command).Prepend(command));

    private static string[] GetHelp(RootCommand root, Command command) => GetHelp(root, UsageSyntax.GetFullName(command).Split(' ')[1..]);

    private static string[] GetHelp(RootCommand root, string[] words)
    {
        using var output = new StringWriter();
        root.Parse([.. words, "--help"]).Invoke(new() { Output = output }).ShouldBe(0);
        return output.ToString().Split(output.NewLine);
    }

    private static IEnumerable<string> GetSection(string[] help, string title) =>
        help.SkipWhile(line => line != $"{title}:").Skip(1).TakeWhile(line => line.Length > 0);

    private static string GetFirstWord(string line) => line.TrimStart().Split(' ')[0];
}
