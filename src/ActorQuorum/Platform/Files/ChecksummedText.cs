using System.Globalization;
using System.Numerics;
using System.Text;

namespace ActorQuorum.Platform.Files;

/// <summary>The format of the small text files in a data directory: one labelled field per line, then a line with a checksum.</summary>
internal static class ChecksummedText
{
    /// <summary>Returns the text, followed by its checksum line.</summary>
    public static string AddChecksum(string text) => $"{text}checksum {Crc32C.Append(0, Encoding.UTF8.GetBytes(text)):x8}\n";

    /// <summary>Reads a file, including its checksum line. Returns null if the file is too large or its checksum does not match.</summary>
    public static string? Read(IFileSystem files, string path, int maxBytes)
    {
        using var file = files.OpenRead(path);
        if (file.Length > maxBytes) return null;
        var bytes = new byte[file.Length];
        if (file.Read(0, bytes) != bytes.Length) return null;
        var text = Encoding.UTF8.GetString(bytes);
        var checksumAt = text.LastIndexOf("checksum ", StringComparison.Ordinal);
        return checksumAt >= 0 && text == AddChecksum(text[..checksumAt]) ? text : null;
    }

    /// <summary>Returns the hexadecimal number after a label, or null if the line is malformed.</summary>
    public static ulong? ParseHex(string line, string label) => ParseNumber<ulong>(line, label, NumberStyles.AllowHexSpecifier);

    /// <summary>Returns the number after a label, or null if the line is malformed. By default, it accepts only decimal digits.</summary>
    public static T? ParseNumber<T>(string line, string label, NumberStyles style = NumberStyles.None)
        where T : struct, INumber<T> =>
        line.StartsWith(label, StringComparison.Ordinal)
        && T.TryParse(line.AsSpan(label.Length), style, CultureInfo.InvariantCulture, out var number)
            ? number
            : null;
}
