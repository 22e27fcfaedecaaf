using System.Globalization;
using System.Text.RegularExpressions;
using ActorQuorum.Configuration.Hocon;

namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Parses the durations in settings and flags. Besides <see cref="HoconUnits"/>, it accepts Go's notation, which etcd's flags use
/// (<c>1m30s</c>), and .NET's, which <c>appsettings.json</c> uses (<c>00:00:02</c>).
/// </summary>
internal static partial class Durations
{
    public static bool TryParse(string text, out TimeSpan duration)
    {
        if (HoconUnits.TryParseDuration(text, out duration)) return true;
        text = text.Trim();

        // Require hh:mm:ss, because .NET reads "00:30" as 30 minutes where many people mean seconds.
        if (text.AsSpan().Count(':') == 2) return TimeSpan.TryParseExact(text, "c", CultureInfo.InvariantCulture, out duration);

        // Go writes microseconds with the micro sign or the Greek letter mu.
        var match = GoDuration().Match(text.Replace('\u00B5', 'u').Replace('\u03BC', 'u'));
        duration = TimeSpan.Zero;
        foreach (Capture capture in match.Groups["part"].Captures)
        {
            if (!HoconUnits.TryParseDuration(capture.Value, out var part) || part > TimeSpan.MaxValue - duration) return false;
            duration += part;
        }

        return match.Success;
    }

    /// <summary>Matches one to eight pairs of a number and a unit, such as <c>1h30m</c>.</summary>
    [GeneratedRegex(@"\A(?<part>[0-9.]+[a-z]+){1,8}\z")]
    private static partial Regex GoDuration();
}
