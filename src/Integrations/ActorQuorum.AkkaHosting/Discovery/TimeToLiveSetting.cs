using System.Globalization;
using ActorQuorum.Stores;
using Akka.Configuration;

namespace ActorQuorum.AkkaHosting.Discovery;

/// <summary>
/// Reads, validates and formats the HOCON setting <c>time-to-live</c>, which is the TTL of the leased keys of service discovery and cluster
/// formation.
/// </summary>
internal static class TimeToLiveSetting
{
    private const string Name = "time-to-live";

    public static string ToHocon(TimeSpan value) => string.Create(CultureInfo.InvariantCulture, $"{Name} = {value.TotalMilliseconds:F0}ms");

    /// <param name="section">The section, or null if it is missing.</param>
    /// <param name="sectionDescription">Names the section in the error.</param>
    /// <param name="fallback">The default.</param>
    /// <exception cref="ConfigurationException">The value is invalid.</exception>
    public static TimeSpan Read(Config? section, string sectionDescription, TimeSpan fallback)
    {
        if (section is null || !section.HasPath(Name)) return fallback;
        try
        {
            var value = section.GetTimeSpan(Name);
            if (value >= RenewedLease.MinTimeToLive && value <= RenewedLease.MaxTimeToLive) return value;
        }
        catch (Exception error) when (error is FormatException or OverflowException or ArgumentException)
        {
            // The error below names the setting.
        }

        throw new ConfigurationException(
            $"{Name} in {sectionDescription} is '{section.GetString(Name)}': set it to a duration between 2 seconds and 1 "
            + "day, such as 30s.");
    }
}
