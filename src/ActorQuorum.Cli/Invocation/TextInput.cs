using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Cli.Invocation;

/// <summary>Reads a command's text input line by line from a file or standard input, and reports failures as usage errors.</summary>
/// <param name="name">The name and source of the input, for messages.</param>
/// <param name="reader">The text. It is closed with this instance, unless it is the terminal.</param>
internal sealed class TextInput(string name, TextReader reader) : IDisposable
{
    /// <summary>
    /// The memory that is allowed for each byte of input. Reading a line takes four bytes, because it is copied once as UTF-16, and the
    /// rest is for parsing it.
    /// </summary>
    private const int HeapBytesPerByte = 8;

    /// <summary>The number of the line that was read last, starting at 1.</summary>
    public int LineNumber { get; private set; }

    /// <summary>Whether the input is a pipe, which can be read only once.</summary>
    public bool IsPipe { get; private init; }

    /// <summary>Whether the heap is too small for the size that the command normally accepts.</summary>
    private bool IsLimitedByHeap { get; init; }

    /// <param name="what">The name of the input in messages, such as "the transaction".</param>
    /// <param name="path">The file, or null for standard input.</param>
    /// <param name="maxBytes">The size above which the input is rejected. A small heap lowers it.</param>
    /// <param name="limitsLines">Whether the limit applies to each line instead of the total size.</param>
    /// <exception cref="CommandFailedException">The file cannot be opened.</exception>
    public static TextInput Open(string what, string? path, int maxBytes, bool limitsLines = false)
    {
        var name = $"{what} from {path ?? "standard input"}";
        if (path is null && !Console.IsInputRedirected) return new(name, Console.In);
        var stream = path is null ? Console.OpenStandardInput() : Translate(name, () => File.OpenRead(path));
        var limitBytes = (int)Math.Min(maxBytes, HeapBudget.Process.TotalBytes / HeapBytesPerByte);
        return new(name, new StrictStreamReader(stream, limitBytes, limitsLines))
        {
            IsPipe = !stream.CanSeek, IsLimitedByHeap = limitBytes < maxBytes,
        };
    }

    /// <summary>Returns the next line, or null at the end.</summary>
    /// <exception cref="CommandFailedException">The input cannot be read, is too large, or is not valid in its encoding.</exception>
    public string? ReadLine()
    {
        LineNumber++;
        try
        {
            return Translate(name, reader.ReadLine);
        }
        catch (CommandFailedException e) when (IsLimitedByHeap && e.InnerException is TextTooLargeException)
        {
            throw CommandFailedException.Usage(
                $"{e.Message} If it is, give {ThisProgram.Name} more memory, because the limit is an eighth of its heap.",
                e);
        }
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
            throw CommandFailedException.Usage($"cannot read {name}: {e.Message}", e);
        }
    }
}
