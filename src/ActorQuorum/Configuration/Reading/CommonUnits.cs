using System.Globalization;
using System.Text.RegularExpressions;
using ActorQuorum.Configuration.Hocon;

namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Parses durations and sizes in configuration values. It extends <see cref="HoconUnits"/> with notations that users know from Go, .NET and
/// other tools.
/// </summary>
internal static partial class CommonUnits
{
    /// <summary>Also accepts any letter case, <c>2 sec</c>, <c>5 min</c>, Go's <c>1m30s</c> and .NET's <c>00:00:02</c>.</summary>
    public static bool TryParseDuration(string text, out TimeSpan duration)
    {
        if (HoconUnits.TryParseDuration(text, out duration)) return true;
        text = text.Trim();

        // Require hh:mm:ss, because .NET reads "00:30" as 30 minutes where many people mean seconds.
        if (text.AsSpan().Count(':') == 2) return TimeSpan.TryParseExact(text, "c", CultureInfo.InvariantCulture, out duration);
        var match = Parts().Match(text);
        duration = TimeSpan.Zero;
        foreach (var (number, unit) in match.Groups["number"].Captures.Zip(match.Groups["unit"].Captures))
        {
            if (!HoconUnits.TryParseDuration(number.Value + ToTimeUnit(unit.Value), out var part) || part > TimeSpan.MaxValue - duration)
                return false;
            duration += part;
        }

        return match.Success;
    }

    /// <summary>Also accepts any letter case: <c>512mb</c> is 512 MB, and <c>1gib</c> is 1 GiB.</summary>
    public static bool TryParseSize(string text, out long sizeBytes) =>
        HoconUnits.TryParseSize(text, out sizeBytes)
        || (Parts().Match(text.Trim()) is { Success: true } match && match.Groups["unit"].Captures is [var unit]
            && HoconUnits.TryParseSize(match.Groups["number"].Value + ToSizeUnit(unit.Value), out sizeBytes));

    private static string ToTimeUnit(string unit) => unit.ToLowerInvariant() switch
    {
        "µs" or "μs" or "usec" => "us",
        "msec" or "msecs" => "ms",
        "sec" or "secs" => "s",
        "min" or "mins" => "m",
        "hr" or "hrs" => "h",
        var other => other,
    };

    private static string ToSizeUnit(string unit) => unit.ToLowerInvariant() switch
    {
        "kb" => "kB",
        [var prefix, 'b'] => $"{char.ToUpperInvariant(prefix)}B",
        [var prefix, 'i'] => $"{char.ToUpperInvariant(prefix)}iB",
        [var prefix, 'i', 'b'] => $"{char.ToUpperInvariant(prefix)}iB",
        var other => other,
    };

    /// <summary>Matches one to eight pairs of a number and a unit, such as <c>1h 30m</c>.</summary>
    [GeneratedRegex(@"\A(?:(?<number>[0-9]{1,20}(?:\.[0-9]{1,20})?)\s*(?<unit>\p{L}+)\s*){1,8}\z")]
    private static partial Regex Parts();
}
