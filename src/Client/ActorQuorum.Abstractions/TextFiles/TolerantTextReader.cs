using System.Text;

namespace ActorQuorum.TextFiles;

/// <summary>
/// A <see cref="TextReader"/> for files and pipes that users supply, which accepts whatever an editor or a shell has produced: UTF-8,
/// UTF-16 or UTF-32, with or without a byte order mark, and with LF, CR LF or CR line endings. It reads only as far as needed, so the
/// writer of a pipe does not have to close it.
/// </summary>
/// <param name="stream">The bytes. The reader closes the stream.</param>
/// <param name="maxBytes">The size above which the input is rejected.</param>
internal sealed class TolerantTextReader(Stream stream, int maxBytes) : TextReader
{
    /// <summary>Replaces bytes that are not valid in the encoding. Unicode reserves this character for internal use.</summary>
    public const char Invalid = '\uFFFF';

    /// <summary>The cause and the remedy, for use in an error message about text that contains <see cref="Invalid"/>.</summary>
    public const string InvalidAdvice = "a byte that is not valid UTF-8, probably a letter in a code page such as Windows-1252: "
        + "save the text as UTF-8";

    private const int ChunkBytes = 8 << 10;
    private const char ByteOrderMark = '\uFEFF';

    // Some Windows programs, such as "copy a+b", end a text file with Ctrl-Z.
    private const char EndOfFile = '\u001A';

    private readonly byte[] _bytes = new byte[ChunkBytes];
    private readonly char[] _chars = new char[ChunkBytes + 4];
    private Decoder? _decoder;
    private int _next;
    private int _count;
    private long _totalBytes;

    /// <summary>
    /// The number of empty lines that <see cref="SkipLineEnd"/> has consumed and <see cref="ReadLine"/> has yet to return.
    /// </summary>
    private int _blankLines;
    private bool _hasEnded;

    /// <summary>Whether the input has ended without a line ending.</summary>
    private bool _isLastLineOpen;

    /// <summary>Whether the size limit applies to each line instead of the whole input.</summary>
    public bool LimitsLines { get; init; }

    /// <summary>Returns the whole text with LF line ends. It can contain <see cref="Invalid"/>.</summary>
    /// <exception cref="IOException">The input cannot be read, or is too large.</exception>
    public static string ReadAll(Stream stream, int maxBytes)
    {
        using var reader = new TolerantTextReader(stream, maxBytes);
        var text = new StringBuilder();
        while (reader.ReadLine() is { } line) text.Append(line).Append(reader._isLastLineOpen ? "" : "\n");
        return text.ToString();
    }

    /// <summary>Returns the next line, which can contain <see cref="Invalid"/>, or null at the end.</summary>
    /// <exception cref="IOException">The input cannot be read, or is too large.</exception>
    public override string? ReadLine()
    {
        if (_blankLines > 0)
        {
            _blankLines--;
            return "";
        }

        if (LimitsLines) _totalBytes = 0;
        var line = new StringBuilder();
        while (Fill())
        {
            var c = _chars[_next++];
            if (c == '\r') SkipLineEnd();
            if (c is '\r' or '\n') return line.ToString();

            // Files that were joined together have a byte order mark at the start of each part.
            if (c != ByteOrderMark || line.Length > 0) line.Append(c);
        }

        _isLastLineOpen = true;
        if (line.Length > 0 && line[^1] == EndOfFile) line.Length--;
        return line.Length > 0 ? line.ToString() : null;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) stream.Dispose();
        base.Dispose(disposing);
    }

    /// <summary>
    /// Detects the encoding from the byte order mark or, if there is none, from the position of the zero bytes in the first ASCII
    /// character. The code pages are UTF-32 LE and BE (12000, 12001), UTF-16 LE and BE (1200, 1201), and UTF-8 (65001).
    /// </summary>
    private static int DetectCodePage(ReadOnlySpan<byte> start) => start switch
    {
        [0xFF, 0xFE, 0, 0, ..] or [not 0, 0, 0, 0, ..] => 12000,
        [0, 0, 0xFE, 0xFF, ..] or [0, 0, 0, not 0, ..] => 12001,
        [0xFF, 0xFE, ..] or [not 0, 0, ..] => 1200,
        [0xFE, 0xFF, ..] or [0, not 0, _, _, ..] when start[0] != 0 || start[2] == 0 => 1201,
        _ => 65001,
    };

    /// <summary>
    /// Consumes the rest of a line ending after a CR. Several CRs followed by an LF count as one line ending, because converting a file
    /// twice produces them. Otherwise each CR ends a line.
    /// </summary>
    private void SkipLineEnd()
    {
        var more = 0;
        for (; Fill() && _chars[_next] == '\r'; _next++) more++;
        if (Fill() && _chars[_next] == '\n') _next++;
        else _blankLines = more;
    }

    /// <summary>Ensures that there is a character to read. Returns false at the end of the input.</summary>
    private bool Fill()
    {
        while (_next == _count && !_hasEnded)
        {
            var length = stream.Read(_bytes);

            // On the first read, keep reading until there are the four bytes needed to detect the encoding, because a pipe can deliver them
            // in pieces. Stop early at the end of the input or at an LF, so that a short first line does not block.
            for (var more = length; _decoder is null && more > 0 && length < 4 && _bytes[length - 1] != '\n'; length += more)
                more = stream.Read(_bytes.AsSpan(length));
            _totalBytes += length;
            if (_totalBytes > maxBytes)
            {
                throw new IOException(
                    $"{(LimitsLines ? "a line" : "it")} is larger than {maxBytes} bytes, which is the limit; "
                    + "check that it is the right file.");
            }

            _decoder ??= Encoding.GetEncoding(
                DetectCodePage(_bytes.AsSpan(0, length)), EncoderFallback.ExceptionFallback,
                new DecoderReplacementFallback(Invalid.ToString())).GetDecoder();
            _hasEnded = length == 0;
            (_next, _count) = (0, _decoder.GetChars(_bytes.AsSpan(0, length), _chars, flush: _hasEnded));
        }

        return _next < _count;
    }
}
