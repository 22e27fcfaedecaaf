using ActorQuorum.TextFiles;

namespace ActorQuorum.Cli.Invocation;

/// <summary>
/// Reads a command's text input line by line from a file or standard input. It detects the encoding, limits the size, and reports failures
/// as usage errors.
/// </summary>
internal sealed class TextInput : IDisposable
{
    // How long to wait for more input from a pipe, whose writer may keep it open until this process exits.
    private static readonly TimeSpan s_restTimeout = TimeSpan.FromSeconds(1);

    private readonly string _name;
    private readonly TextReader _reader;
    private readonly bool _isFile;

    /// <param name="name">The name and source of the input, for messages.</param>
    /// <param name="reader">The text.</param>
    /// <param name="isFile">Whether the input is a file, so that reading to its end needs no timeout.</param>
    public TextInput(string name, TextReader reader, bool isFile) => (_name, _reader, _isFile) = (name, reader, isFile);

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
        if (path is not null) return new(name, new TolerantTextReader(Translate(name, () => File.OpenRead(path)), maxBytes), isFile: true);
        return new(name, Console.IsInputRedirected ? new TolerantTextReader(Console.OpenStandardInput(), maxBytes) : Console.In,
            isFile: false);
    }

    /// <summary>Opens a file, and limits the size of each line instead of the total size.</summary>
    public static TextInput OpenLines(string what, string path, int maxLineBytes)
    {
        var name = $"{what} from {path}";
        var file = Translate(name, () => File.OpenRead(path));
        return new(name, new TolerantTextReader(file, maxLineBytes) { LimitsLines = true }, isFile: true) { IsPipe = !file.CanSeek };
    }

    /// <summary>Returns the next line, or null at the end.</summary>
    /// <exception cref="CommandFailedException">The input cannot be read, is too large, or is not valid in its encoding.</exception>
    public string? ReadLine()
    {
        LineNumber++;
        var line = Translate(_name, _reader.ReadLine);
        return line is not null && line.Contains(TolerantTextReader.Invalid, StringComparison.Ordinal)
            ? throw new CommandFailedException(
                ExitCode.Usage, $"cannot read {_name}: line {LineNumber} has {TolerantTextReader.InvalidAdvice}.")
            : line;
    }

    /// <summary>
    /// Returns the next line that is not blank, or null. It does not wait for input from a terminal, and waits only briefly for a pipe.
    /// </summary>
    public string? FindMore()
    {
        if (_reader is not TolerantTextReader) return null;
        var reading = Task.Run(() =>
        {
            while (ReadLine() is { } line)
            {
                if (!string.IsNullOrWhiteSpace(line)) return line;
            }

            return null;
        });
        return Task.WaitAny([reading], _isFile ? Timeout.InfiniteTimeSpan : s_restTimeout) < 0 ? null : reading.GetAwaiter().GetResult();
    }

    public void Dispose()
    {
        if (_isFile) _reader.Dispose();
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
