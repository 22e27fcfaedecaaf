namespace ActorQuorum.Cli.Invocation;

/// <summary>Writes a message to standard error, as one line that starts with the name of the program.</summary>
internal static class ErrorLine
{
    public static void Write(string message) => Console.Error.WriteLine($"{ThisProgram.Name}: {TerminalText.Escape(OneLine(message))}");

    private static string OneLine(string message) =>
        string.Join(' ', message.Split(['\r', '\n', '\t'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries));
}
