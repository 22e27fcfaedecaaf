using System.CommandLine;
using System.CommandLine.Parsing;

namespace ActorQuorum.Cli.Invocation;

/// <summary>
/// Finds misspelled options. System.CommandLine treats an unknown option as a positional argument if it can, so
/// <c>put key --prev-vk</c> would write the value "--prev-vk".
/// </summary>
internal static class MisspelledOptions
{
    /// <summary>Returns an error for the first misspelled option, or null.</summary>
    public static string? Find(ParseResult parsed)
    {
        // Such a command parses its own flags.
        if (parsed.CommandResult.Command is DocumentedCommand { HasOwnFlags: true }) return null;
        var arguments = parsed.CommandResult.Children.OfType<ArgumentResult>().SelectMany(argument => argument.Tokens).ToArray();
        var afterDashes = parsed.Tokens.Reverse().TakeWhile(token => token.Type != TokenType.DoubleDash).Count();
        var allowed = parsed.Tokens.Any(token => token.Type == TokenType.DoubleDash) ? afterDashes : 0;
        var found = arguments.SkipLast(allowed).FirstOrDefault(argument => argument.Value.Length > 1 && argument.Value[0] == '-');
        return found is null
            ? null
            : $"'{found.Value}' is not an option of {parsed.CommandResult.Command.Name}. "
                + "If it is a value, put it after -- at the end of the line.";
    }
}
