using System.Text;

namespace ActorQuorum.Platform.Files;

/// <summary>
/// A <see cref="StreamReader"/> for the files and pipes that users supply, which are in UTF-8 or in the encoding that their byte order mark
/// names. <see cref="ReadLine"/> and <see cref="ReadAll"/> reject input that is too large, and report the line of an invalid byte instead
/// of replacing the byte.
/// </summary>
/// <param name="stream">The bytes. The reader closes the stream.</param>
/// <param name="maxBytes">The size above which the input is rejected.</param>
/// <param name="limitsLines">Whether <paramref name="maxBytes"/> applies to each line instead of the whole input.</param>
internal sealed class StrictStreamReader(Stream stream, int maxBytes, bool limitsLines = false)
    : StreamReader(new LimitedStream(stream, maxBytes), s_utf8)
{
    /// <summary>
    /// Marks invalid UTF-8 with a Unicode noncharacter, because U+FFFD can be part of a user's data. A decoder that throws could not
    /// name the line, because the reader decodes a whole buffer at a time.
    /// </summary>
    private const char InvalidUtf8 = '\uFFFF';

    private static readonly Encoding s_utf8 =
        Encoding.GetEncoding("utf-8", EncoderFallback.ExceptionFallback, new DecoderReplacementFallback($"{InvalidUtf8}"));

    private int _lineNumber;

    /// <summary>Returns the whole text with LF line ends, and closes the stream.</summary>
    /// <exception cref="IOException">The input is unreadable, too large or invalid (<see cref="InvalidTextException"/>).</exception>
    public static string ReadAll(Stream stream, int maxBytes)
    {
        using var reader = new StrictStreamReader(stream, maxBytes);
        var text = reader.ReadToEnd().Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
        foreach (var line in text.AsSpan().Split('\n')) reader.CheckLine(text.AsSpan(line));
        return text;
    }

    /// <exception cref="IOException">The input is unreadable, too large or invalid (<see cref="InvalidTextException"/>).</exception>
    public override string? ReadLine()
    {
        if (limitsLines) ((LimitedStream)BaseStream).BeginLine(_lineNumber + 1);
        var line = base.ReadLine();
        CheckLine(line);

        // These invisible characters would become part of a password or a value.
        if (line is ['\uFEFF', ..] or [.., '\u001A']) throw new InvalidTextException(_lineNumber, "a stray byte order mark or Ctrl-Z");
        return line;
    }

    private void CheckLine(ReadOnlySpan<char> line)
    {
        _lineNumber++;
        if (line.Contains('\0'))
            throw new InvalidTextException(_lineNumber, "a zero byte, as in a binary file or in UTF-16 without a byte order mark");

        // After a byte order mark of UTF-16 or UTF-32, StreamReader chooses its own decoder, which marks invalid bytes with U+FFFD.
        if (CurrentEncoding is not UTF8Encoding && line.Contains('\uFFFD'))
            throw new InvalidTextException(_lineNumber, $"bytes that are not valid {CurrentEncoding.WebName.ToUpperInvariant()}");
        if (line.Contains(InvalidUtf8))
            throw new InvalidTextException(_lineNumber, "a byte that is not valid UTF-8, as in a code page such as Windows-1252");
    }

    /// <summary>Ends the reading of an endless input, such as <c>/dev/zero</c>, before it exhausts the memory.</summary>
    private sealed class LimitedStream(Stream inner, int maxBytes) : SequentialStream
    {
        private long _bytesRead;
        private int? _lineNumber;

        public override bool CanRead => true;

        public override bool CanWrite => false;

        public void BeginLine(int number)
        {
            _lineNumber = number;
            _bytesRead = 0;
        }

        public override int Read(byte[] buffer, int offset, int count)
        {
            var length = inner.Read(buffer, offset, count);
            _bytesRead += length;
            if (_bytesRead <= maxBytes) return length;
            throw new TextTooLargeException(_lineNumber is null ? "it" : $"line {_lineNumber}", maxBytes);
        }

        public override void Flush() => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            if (disposing) inner.Dispose();
            base.Dispose(disposing);
        }
    }
}

/// <summary>A user's text, or one of its lines, exceeds its size limit.</summary>
internal sealed class TextTooLargeException(string subject, int maxBytes)
    : IOException($"{subject} is larger than {maxBytes} bytes, which is the limit; check that it is the right file.");

/// <summary>A line of a user's text is not valid in its encoding.</summary>
internal sealed class InvalidTextException(int line, string found) : IOException($"line {line} has {found}: {Remedy}.")
{
    private const string Remedy = "save the text as UTF-8";

    public int Line { get; } = line;

    /// <summary>The message for a caller that prints the line number itself.</summary>
    public string Problem { get; } = $"this line has {found}: {Remedy}.";
}
