using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using Spectre.Console;

namespace ActorQuorum.Cli.Client;

/// <summary>Prompts for passwords on the terminal without echoing them.</summary>
internal static class PasswordPrompt
{
    private const int MaxInputBytes = 64 << 10;

    /// <summary>Asks for the password of the user who is logging in.</summary>
    /// <exception cref="CommandFailedException">There is no terminal.</exception>
    public static string Ask(string user) => Console.IsInputRedirected
        ? throw CommandFailedException.Usage(
            $"cannot prompt for the password of {user} without a terminal: pass --user {user}:PASSWORD, or set {Login.Variable}.")
        : Prompt($"Password for {user}: ");

    /// <summary>Asks for a new password twice. Without a terminal, reads the first line of standard input.</summary>
    /// <exception cref="CommandFailedException">The passwords differ, or standard input is empty.</exception>
    public static string AskForNewPassword(string user)
    {
        if (Console.IsInputRedirected) return ReadFirstLine(user);
        var password = Prompt($"New password for {user}: ");
        return Prompt("Repeat the password: ") == password
            ? password
            : throw CommandFailedException.Usage("the two passwords differ; nothing was changed.");
    }

    private static string ReadFirstLine(string user)
    {
        using var input = TextInput.Open("the password", path: null, MaxInputBytes);
        var password = input.ReadLine() ?? throw CommandFailedException.Usage(
            $"no password: pass {user}:PASSWORD, or write the password to standard input.");
        if (input.ReadNonBlankLine() is not null)
        {
            if (string.IsNullOrWhiteSpace(password))
                throw CommandFailedException.Usage("the first line of standard input is blank: put the password there.");
            ErrorLine.Write("only the first line of standard input is used as the password.");
        }

        if (password != password.Trim()) ErrorLine.Write("the password starts or ends with a space, which is part of the password.");
        return password;
    }

    private static string Prompt(string text)
    {
        // Prompt on standard error, because standard output may be redirected to a file.
        var console = AnsiConsole.Create(
            new AnsiConsoleSettings { Out = new AnsiConsoleOutput(Console.Error), Interactive = InteractionSupport.Yes });
        return console.Prompt(new TextPrompt<string>(Markup.Escape(text)).Secret(null).AllowEmpty());
    }
}
