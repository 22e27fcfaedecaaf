using System.Globalization;
using System.Text;
using Google.Protobuf;

namespace ActorQuorum.Cli.Invocation;

/// <summary>
/// Prepares text from a cluster or a file for printing. Names and messages can come from other users, so their control characters are
/// shown in hexadecimal, where they can neither control the terminal nor forge a line.
/// </summary>
internal static class TerminalText
{
    public static string Escape(string text) => Escape(ByteString.CopyFromUtf8(text), int.MaxValue);

    /// <summary>Converts bytes to text. Control characters and invalid UTF-8 become hexadecimal.</summary>
    public static string Escape(ByteString bytes, int maxLength)
    {
        var text = new StringBuilder();
        for (var rest = bytes.Span; rest.Length > 0 && text.Length <= maxLength;)
        {
            var isRune = Rune.DecodeFromUtf8(rest, out var rune, out var length) == System.Buffers.OperationStatus.Done;

            // Unicode's bidirectional controls could reorder the text that the user sees.
            var changesDirection = rune.Value is (>= 0x202A and <= 0x202E) or (>= 0x2066 and <= 0x2069);
            if (isRune && !Rune.IsControl(rune) && !changesDirection) text.Append(rune);
            else foreach (var part in rest[..length]) text.Append(CultureInfo.InvariantCulture, $"\\x{part:x2}");
            rest = rest[length..];
        }

        return text.Length <= maxLength
            ? text.ToString()
            : $"{text.ToString(0, maxLength)}… ({bytes.Length} bytes)";
    }

    public static void WriteLine(string text) => Console.WriteLine(Escape(text));
}
