using System.Globalization;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Http;

/// <summary>
/// Parses and adjusts the <c>grpc-timeout</c> header, which carries a call's deadline as at most eight digits and a unit.
/// </summary>
internal static class GrpcTimeout
{
    private const int DigitsLimit = 8;
    private const int MaxCount = 99_999_999;

    // Longer timeouts are capped at this value, to stay within the range that .NET timers support.
    private static readonly TimeSpan s_max = TimeSpan.FromDays(40);

    /// <summary>
    /// Subtracts the time that a call has already waited from its header, because Grpc.AspNetCore starts its timer only when it receives
    /// the call. Returns false if no time is left.
    /// </summary>
    public static bool TryReduce(IHeaderDictionary headers, TimeSpan elapsed)
    {
        if (headers.GrpcTimeout.Count != 1 || !TryParse(headers.GrpcTimeout!, out var timeout)) return true;
        var leftMilliseconds = (long)Math.Ceiling((timeout - elapsed).TotalMilliseconds);
        if (leftMilliseconds <= 0) return false;
        if (leftMilliseconds <= MaxCount && leftMilliseconds < timeout.TotalMilliseconds)
            headers.GrpcTimeout = string.Create(CultureInfo.InvariantCulture, $"{leftMilliseconds}m");
        return true;
    }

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
