using ActorQuorum.TextFiles;

namespace ActorQuorum.Cli.Invocation;

/// <summary>Reads a command's text input line by line from a file or standard input, and reports failures as usage errors.</summary>
/// <param name="name">The name and source of the input, for messages.</param>
/// <param name="reader">The text. It is closed with this instance, unless it is the terminal.</param>
internal sealed class TextInput(string name, TextReader reader) : IDisposable
{
    /// <summary>The number of the line that was read last, starting at 1.</summary>
    public int LineNumber { get; private set; }

    /// <summary>Whether the path given to <see cref="OpenLines"/> is a pipe, which can be read only once.</summary>
    public bool IsPipe { get; private init; }

    /// <param name="what">The name of the input in messages, such as "the transaction".</param>
    /// <param name="path">The file, or null for standard input.</param>
    /// <param name="maxBytes">The size above which the input is rejected.</param>
    /// <exception cref="CommandFailedException">The file cannot be opened.</exception>
    public static TextInput Open(string what, string? path, int maxBytes)
    {
        var name = $"{what} from {path ?? "standard input"}";
        if (path is not null) return new(name, new StrictStreamReader(Translate(name, () => File.OpenRead(path)), maxBytes));
        return new(name, Console.IsInputRedirected ? new StrictStreamReader(Console.OpenStandardInput(), maxBytes) : Console.In);
    }

    /// <summary>Opens a file, and limits the size of each line instead of the total size.</summary>
    public static TextInput OpenLines(string what, string path, int maxLineBytes)
    {
        var name = $"{what} from {path}";
        var file = Translate(name, () => File.OpenRead(path));
        return new(name, new StrictStreamReader(file, maxLineBytes, limitsLines: true)) { IsPipe = !file.CanSeek };
    }

    /// <summary>Returns the next line, or null at the end.</summary>
    /// <exception cref="CommandFailedException">The input cannot be read, is too large, or is not valid in its encoding.</exception>
    public string? ReadLine()
    {
        LineNumber++;
        return Translate(name, reader.ReadLine);
    }

    /// <summary>Returns the next line that is not blank, or null at the end.</summary>
    /// <exception cref="CommandFailedException">The input cannot be read, is too large, or is not valid in its encoding.</exception>
    public string? ReadNonBlankLine()
    {
        while (ReadLine() is { } line)
        {
            if (!string.IsNullOrWhiteSpace(line)) return line;
        }

        return null;
    }

    public void Dispose()
    {
        if (reader is StrictStreamReader) reader.Dispose();
    }

    private static T Translate<T>(string name, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandFailedException(ExitCode.Usage, $"cannot read {name}: {e.Message}", e);
        }
    }
}
