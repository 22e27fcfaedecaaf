using System.Globalization;

namespace ActorQuorum.Server.Calls;

/// <summary>Parses the header <c>grpc-timeout</c>: at most eight digits and a unit.</summary>
internal static class GrpcTimeout
{
    private const int DigitsLimit = 8;

    // Longer timeouts are capped at this value, to stay within the range that .NET timers support.
    private static readonly TimeSpan s_max = TimeSpan.FromDays(40);

    public static bool TryParse(string text, out TimeSpan timeout)
    {
        timeout = default;
        if (text.Length is < 2 or > DigitsLimit + 1
            || !long.TryParse(text.AsSpan(0, text.Length - 1), NumberStyles.None, CultureInfo.InvariantCulture, out var count))
        {
            return false;
        }

        var unit = text[^1] switch
        {
            'H' => TimeSpan.TicksPerHour,
            'M' => TimeSpan.TicksPerMinute,
            'S' => TimeSpan.TicksPerSecond,
            'm' => TimeSpan.TicksPerMillisecond,
            'u' => TimeSpan.TicksPerMicrosecond,
            'n' => 1,
            _ => 0,
        };
        if (unit == 0)
        {
            return false;
        }

        var ticks = text[^1] == 'n' ? count / TimeSpan.NanosecondsPerTick : count * unit;
        timeout = ticks > s_max.Ticks ? s_max : new TimeSpan(ticks);
        return true;
    }
}
