using System.Net.Sockets;
using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using Akka.Actor.Setup;
using Akka.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Hosting;

internal sealed record NodeSystemOptions
{
    /// <summary>The address at which the other members reach this node. If the port is zero, the OS chooses one.</summary>
    public required HostAndPort Address { get; init; }

    /// <summary>The address to listen on. Defaults to <see cref="Address"/>.</summary>
    public HostAndPort? Listen { get; init; }

    /// <summary>A socket that is already listening. The actor system takes ownership of it.</summary>
    public Socket? ListeningSocket { get; init; }

    /// <summary>Whether to allow listening on a non-loopback address without TLS.</summary>
    public bool IsInsecure { get; init; }

    public NodeRuntime Runtime { get; init; } = NodeRuntime.Loop;

    /// <summary>Whether the StorageActor gets its own thread, so that user-defined processors cannot block the other actors.</summary>
    public bool HasStorageThread { get; init; }

    public LimitOptions Limits { get; init; } = new();

    /// <summary>The <c>akka { }</c> section of the configuration file, if any.</summary>
    public Config? Akka { get; init; }

    /// <summary>The program's frame transport, if it has one.</summary>
    public Setup? Frames { get; init; }

    public required ILoggerFactory Loggers { get; init; }
}
