using System.Net.Sockets;
using ActorQuorum.Configuration;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Lanes;
using ActorQuorum.Remoting.Sockets;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Hosting;

/// <summary>
/// Creates the Akka.NET actor system of a cluster node. Each node has its own system, which accepts connections from the other members
/// through Akka.Remote. Startup failures are translated into errors that an operator can act on.
/// </summary>
internal static class NodeSystem
{
    /// <summary>The name of every node's actor system. It is part of the members' addresses.</summary>
    public const string Name = "actorquorum";

    private static readonly TimeSpan s_stopTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Like <see cref="Create"/>, but first waits until the host name to listen on resolves.</summary>
    public static async Task<ActorSystem> CreateAsync(NodeSystemOptions options, CancellationToken cancellationToken)
    {
        var resolved = await ListenAddressResolver.ResolveAsync(options, cancellationToken).ConfigureAwait(false);

        // Use the thread pool, because creating an actor system blocks.
        return await Task.Run(() => Create(resolved), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Creates the system and listens for peers.</summary>
    /// <exception cref="IOException">The system cannot listen. The inner exception is the <see cref="SocketException"/>.</exception>
    /// <exception cref="Configuration.ConfigurationException">The <c>akka { }</c> section contains an unsupported value.</exception>
    public static ActorSystem Create(NodeSystemOptions options) => Start(options, isDryRun: false);

    /// <summary>
    /// Validates the configuration with a dry run: starts and stops the loggers and the actor system without opening a port. Throws the
    /// same exceptions as a real start.
    /// </summary>
    public static async Task CheckAsync(NodeSystemOptions options)
    {
        var log = await NodeLoggerFactory.StartAsync(options.Akka, options.Loggers).ConfigureAwait(false);
        await log.DisposeAsync().ConfigureAwait(false);
        var system = await Task.Run(() => Start(options, isDryRun: true)).ConfigureAwait(false);
        await system.Terminate().ConfigureAwait(false);
    }

    public static void LogUnhandled(ILoggerFactory loggers, Exception cause) =>
        loggers.CreateLogger(typeof(EventLoop).FullName!).LogError(cause, "Unhandled exception in an actor's mailbox");

    private static ActorSystem Start(NodeSystemOptions options, bool isDryRun)
    {
        ActorSystem? system = null;
        try
        {
            var settings = AkkaSettings.Create(options);
            AkkaSettings.Check(settings, options.Limits);
            system = ActorSystem.Create(Name, CreateSetup(options, isDryRun ? DryRunTransport.WrapAll(settings) : settings));
            ((AkkaLog)system.Settings.StdoutLogger).Attach(options.Loggers);
            AkkaSettings.CheckDispatchers(system);
            return system;
        }
        catch (Exception cause)
        {
            system?.Terminate().Wait(s_stopTimeout);
            options.ListeningSocket?.Dispose();
            if (cause is Configuration.ConfigurationException) throw;
            if (Find<InsecurePeersException>(cause) is { } insecure) throw insecure;
            if (Find<IOException>(cause) is { InnerException: SocketException socket } bindError)
                throw new IOException(bindError.Message, socket);
            var reason = Innermost(cause).Message.TrimEnd('.');
            throw AkkaSettings.CreateError($"the node's actor system cannot start: {reason}.", cause);
        }
    }

    private static ActorSystemSetup CreateSetup(NodeSystemOptions options, Config settings)
    {
        var loops = new EventLoops(cause => LogUnhandled(options.Loggers, cause));
        var queueBytes = settings.GetByteSize("akka.remote.socket.receive-queue") ?? long.MaxValue;
        var load = new InboundLoad(options.Limits.PeerQueue, Math.Min(queueBytes, HeapBudget.Process.ReceiveQueueBytes));
        var provider = new ProviderSelection.Custom(typeof(PeerActorRefProvider).AssemblyQualifiedName!);
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(settings).WithActorRefProvider(provider), loops, load);
        if (options.ListeningSocket is { } listening) setup = setup.And(new ListeningSocketSetup(listening));
        if (options.LinkTime is { } time) setup = setup.And(new LinkTimeSetup(time));
        return options.HasLanes ? setup : setup.And(new NoLanesSetup());
    }

    private static T? Find<T>(Exception? cause)
        where T : Exception => cause switch
        {
            null => null,
            T found => found,
            AggregateException aggregate => aggregate.InnerExceptions.Select(Find<T>).FirstOrDefault(found => found is not null),
            _ => Find<T>(cause.InnerException),
        };

    private static Exception Innermost(Exception cause) => cause.InnerException is { } inner ? Innermost(inner) : cause;
}

/// <summary>The settings with which <see cref="NodeSystem"/> creates an actor system.</summary>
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

    /// <summary>
    /// Whether messages between members may use a "lane": a fast path that writes to an open connection directly, bypassing Akka.Remote's
    /// actors.
    /// </summary>
    public bool HasLanes { get; init; } = true;

    /// <summary>The clock used to detect slow or stalled connections. Null means the system clock.</summary>
    public TimeProvider? LinkTime { get; init; }

    public NodeRuntime Runtime { get; init; } = NodeRuntime.Loop;

    public LimitOptions Limits { get; init; } = new();

    /// <summary>The <c>akka { }</c> section of the configuration file, if any.</summary>
    public Config? Akka { get; init; }

    public required ILoggerFactory Loggers { get; init; }
}
