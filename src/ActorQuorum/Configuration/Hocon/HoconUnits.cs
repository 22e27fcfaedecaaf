using System.Globalization;

namespace ActorQuorum.Configuration.Hocon;

/// <summary>Parses durations and sizes with the units of the HOCON specification.</summary>
internal static class HoconUnits
{
    private static readonly Dictionary<string, decimal> TicksPerUnit = Units(
        (0.01m, "ns nano nanos nanosecond nanoseconds"),
        (TimeSpan.TicksPerMicrosecond, "us micro micros microsecond microseconds"),
        (TimeSpan.TicksPerMillisecond, "ms milli millis millisecond milliseconds"),
        (TimeSpan.TicksPerSecond, "s second seconds"),
        (TimeSpan.TicksPerMinute, "m minute minutes"),
        (TimeSpan.TicksPerHour, "h hour hours"),
        (TimeSpan.TicksPerDay, "d day days"));

    private static readonly Dictionary<string, decimal> BytesPerUnit = Units(
        (1, "B b byte bytes"),
        (1e3m, "kB kilobyte kilobytes"),
        (1e6m, "MB megabyte megabytes"),
        (1e9m, "GB gigabyte gigabytes"),
        (1e12m, "TB terabyte terabytes"),
        (1e15m, "PB petabyte petabytes"),
        (1e18m, "EB exabyte exabytes"),
        (1e21m, "ZB zettabyte zettabytes"),
        (1e24m, "YB yottabyte yottabytes"),
        (1L << 10, "K k Ki KiB kibibyte kibibytes"),
        (1L << 20, "M m Mi MiB mebibyte mebibytes"),
        (1L << 30, "G g Gi GiB gibibyte gibibytes"),
        (1L << 40, "T t Ti TiB tebibyte tebibytes"),
        (1L << 50, "P p Pi PiB pebibyte pebibytes"),
        (1L << 60, "E e Ei EiB exbibyte exbibytes"),
        ((decimal)(Int128.One << 70), "Z z Zi ZiB zebibyte zebibytes"),
        ((decimal)(Int128.One << 80), "Y y Yi YiB yobibyte yobibytes"));

    /// <summary>
    /// Parses a duration. The default unit is milliseconds. Returns false if the text is invalid or overflows <see cref="TimeSpan"/>.
    /// </summary>
    public static bool TryParseDuration(string text, out TimeSpan duration)
    {
        var isValid = TryParse(text, TicksPerUnit, "ms", out var ticks);
        duration = new TimeSpan(ticks);
        return isValid;
    }

    /// <summary>
    /// Parses a size, rounded down to whole bytes. The default unit is bytes. Returns false if the text is invalid or exceeds 8 EiB.
    /// </summary>
    public static bool TryParseSize(string text, out long sizeBytes) => TryParse(text, BytesPerUnit, "B", out sizeBytes);

    private static bool TryParse(string text, Dictionary<string, decimal> units, string defaultUnit, out long amount)
    {
        amount = 0;
        var trimmed = text.AsSpan().Trim();
        var digits = trimmed.Length;
        while (digits > 0 && char.IsLetter(trimmed[digits - 1])) digits--;
        var unit = digits == trimmed.Length ? defaultUnit : trimmed[digits..].ToString();
        if (!units.TryGetValue(unit, out var factor)
            || !decimal.TryParse(trimmed[..digits], NumberStyles.Float, CultureInfo.InvariantCulture, out var number))
        {
            return false;
        }

        try
        {
            amount = decimal.ToInt64(decimal.Truncate(number * factor));
            return true;
        }
        catch (OverflowException)
        {
            return false;
        }
    }

    private static Dictionary<string, decimal> Units(params IReadOnlyList<(decimal Factor, string Names)> units) =>
        units
            .SelectMany(u => u.Names.Split(' ').Select(name => (name, u.Factor)))
            .ToDictionary(u => u.name, u => u.Factor, StringComparer.Ordinal);
}
