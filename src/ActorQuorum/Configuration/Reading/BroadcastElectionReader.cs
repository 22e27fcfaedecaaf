using System.Net;
using System.Net.Sockets;
using ActorQuorum.Platform;

namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Reads and validates the settings of the broadcast election (<c>election.protocol = constant</c>), in which nodes discover each other and
/// elect a master without Raft. <c>reference.conf</c> documents the allowed values.
/// </summary>
internal static class BroadcastElectionReader
{
    public static VotingElectionOptions Read(SettingsSection section)
    {
        var options = new VotingElectionOptions
        {
            Metric = section.Choice<VotingMetric>("metric"),
            Heartbeat = section.Duration("heartbeat", TimeSpan.FromMilliseconds(5), TimeSpan.FromSeconds(10)),
            Settle = section.Duration("settle", TimeSpan.FromMilliseconds(5), TimeSpan.FromMinutes(1)),
            DiscoveryWindow = section.Duration("discovery-window", TimeSpan.Zero, TimeSpan.FromMinutes(10)),
            StopActing = section.Duration("stop-acting", TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(1)),
            Lost = section.Duration("lost", TimeSpan.FromMilliseconds(20), TimeSpan.FromMinutes(2)),
            OnMinority = section.Choice<OnMinority>("on-minority"),
        };
        if (options.StopActing < options.Heartbeat * 2)
        {
            throw Conflict(
                section, "heartbeat", "stop-acting",
                $"is invalid: 'stop-acting' ({Ms(options.StopActing)}) must be at least twice the heartbeat of {Ms(options.Heartbeat)}, "
                + "or a single lost message would depose the master.");
        }

        return options.Lost >= options.StopActing + options.Heartbeat
            ? options
            : throw Conflict(
                section, "lost", "stop-acting",
                $"is invalid: 'lost' ({Ms(options.Lost)}) must be at least 'stop-acting' ({Ms(options.StopActing)}) "
                + $"plus 'heartbeat' ({Ms(options.Heartbeat)}), "
                + "or the next master could act before the previous one has stopped.");
    }

    public static DiscoveryOptions ReadDiscovery(SettingsSection section)
    {
        var options = new DiscoveryOptions
        {
            Listen = ReadListen(section),
            Advertise = ReadAdvertised(section),
            Address = ReadBroadcast(section),
            Port = section.Count("port", 1, ushort.MaxValue),
            FirstPause = section.Duration("first-pause", TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(1)),
            MaxPause = section.Duration("longest-pause", TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(10)),
        };
        return options.FirstPause <= options.MaxPause
            ? options
            : throw Conflict(
                section, "first-pause", "longest-pause",
                $"is invalid: the first pause of {Ms(options.FirstPause)} must not exceed the longest pause of {Ms(options.MaxPause)}.");
    }

    private static string ReadListen(SettingsSection section)
    {
        var text = section.Text("listen");
        if (HostAndPort.TryParse(text) is not null) return text;
        throw section.Error(
            "listen", $"must be \"host:port\" such as \"0.0.0.0:8080\", with port 0 for any free port, but is \"{text}\".");
    }

    private static string? ReadAdvertised(SettingsSection section)
    {
        if (section.OptionalText("advertise") is not { } text) return null;
        if (!HostAndPort.IsHost(text))
            throw section.Error("advertise", $"must be an address or a host name without a port, but is \"{text}\".");
        return IPAddress.TryParse(text, out var address) && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any))
            ? throw section.Error(
                "advertise",
                $"is \"{text}\", but no node can connect to this address: specify an address of this machine, or remove the key.")
            : text;
    }

    private static string ReadBroadcast(SettingsSection section)
    {
        var text = section.Text("address");
        return IPAddress.TryParse(text, out var address)
            && address.AddressFamily == AddressFamily.InterNetwork
            && text.Count(c => c == '.') == 3
            ? text
            : throw section.Error(
                "address", $"must be an IPv4 broadcast address such as \"255.255.255.255\" or \"192.168.1.255\", but is \"{text}\".");
    }

    /// <summary>Creates an error for two conflicting keys, located at the key that the user set.</summary>
    private static ConfigurationException Conflict(SettingsSection section, string key, string otherKey, string problem) =>
        section.Error(section.IsSet(key) || !section.IsSet(otherKey) ? key : otherKey, problem);

    private static string Ms(TimeSpan time) => $"{time.TotalMilliseconds}ms";
}
