namespace ActorQuorum.Platform.Files;

/// <summary>
/// Detects files that a newer release wrote in a format that this release cannot read. Callers must verify the checksum first, so that
/// corruption is not mistaken for a newer format.
/// </summary>
internal static class FormatVersions
{
    /// <summary>Returns the problem for a <see cref="NewerFormatException"/>, or null if this release reads the version.</summary>
    public static string? DescribeIfNewer(string subject, long version, int newest) => version <= newest
        ? null
        : $"{subject} has format {version}, but this release only reads {(newest == 1 ? "format 1" : $"formats 1 to {newest}")}";

    /// <summary>Returns the version of a text file whose first line is a title and a number, or null if the line is malformed.</summary>
    /// <exception cref="NewerFormatException">The version is above <paramref name="newest"/>.</exception>
    public static int? ReadFromText(string text, string title, int newest, string subject, string path)
    {
        int? version = ChecksummedText.ParseNumber<int>(text.Split('\n')[0], $"{title} ");
        return DescribeIfNewer(subject, version ?? 0, newest) is { } problem ? throw new NewerFormatException(path, 0, problem) : version;
    }
}
