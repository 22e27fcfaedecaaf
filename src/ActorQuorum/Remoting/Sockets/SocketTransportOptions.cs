using System.Net.Sockets;
using ActorQuorum.Platform;
using Akka.Actor.Setup;
using Akka.Configuration;

namespace ActorQuorum.Remoting.Sockets;

/// <summary>The <c>akka.remote.socket</c> settings, which are documented in NodeSystem.conf.</summary>
internal sealed class SocketTransportOptions(Config config)
{
    /// <summary>The host that the other members connect to.</summary>
    public string Host { get; } = config.GetString("hostname");

    /// <summary>The port that the other members connect to. Zero means the listening port.</summary>
    public int Port { get; } = config.GetInt("port");

    public HostAndPort Listen { get; } = new(
        config.GetString(FindListenKey(config, "hostname")).Trim('[', ']'), config.GetInt(FindListenKey(config, "port")));

    public TimeSpan NameTimeout { get; } = config.GetTimeSpan("name-timeout");

    public TimeSpan NameCheckInterval { get; } = config.GetTimeSpan("name-check-interval", allowInfinite: false) is { Ticks: > 0 } interval
        ? interval
        : throw new InvalidOperationException("akka.remote.socket.name-check-interval must be above zero.");

    public bool IsInsecure { get; } = config.GetBoolean("insecure");

    public int MaxFrameBytes { get; } = (int)(config.GetByteSize("maximum-frame-size") ?? 0);

    public TimeSpan ConnectTimeout { get; } = config.GetTimeSpan("connection-timeout");

    public TimeSpan HandshakeTimeout { get; } = config.GetTimeSpan("handshake-timeout");

    public TimeSpan StallTimeout { get; } = config.GetTimeSpan("stall-timeout");

    public long SendQueueBytes { get; } = config.GetByteSize("send-queue") ?? 0;

    public int MaxPendingConnections { get; } = config.GetInt("pending-connections");

    public int MaxConnections { get; } = config.GetInt("connections");

    private static string FindListenKey(Config config, string key) =>
        Array.Find([$"listen-{key}", $"bind-{key}"], path => !string.IsNullOrEmpty(config.GetString(path))) ?? key;
}

/// <summary>Passes an already bound socket to <see cref="SocketTransport"/>, which then does not open its own.</summary>
internal sealed class ListeningSocketSetup(Socket socket) : Setup
{
    /// <summary>The transport takes ownership of this socket.</summary>
    public Socket Socket => socket;
}

/// <summary>Replaces the clock with which <see cref="SocketTransport"/> measures the progress and stalls of its connections.</summary>
internal sealed class LinkTimeSetup(TimeProvider time) : Setup
{
    public TimeProvider Time => time;
}
