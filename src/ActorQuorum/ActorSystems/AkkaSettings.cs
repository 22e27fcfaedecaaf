using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Sources;
using Akka.Actor;
using Akka.Configuration;
using ConfigurationException = ActorQuorum.Configuration.ConfigurationException;

namespace ActorQuorum.Hosting;

/// <summary>
/// Builds and validates the Akka.NET configuration with which <see cref="NodeSystem"/> starts a node's actor system. It combines the user's
/// <c>akka { }</c> section, values derived from the node's options, and the defaults in <c>NodeSystem.conf</c>.
/// </summary>
internal static class AkkaSettings
{
    /// <summary>
    /// The space that an Akka.Remote frame needs for the actor path and envelopes, in addition to <c>limits.frame-size</c>.
    /// </summary>
    public const int EnvelopeBytes = 64 << 10;

    // A connection's send queue must fit in a single array.
    private const long SendQueueLimitBytes = 1L << 30;

    private const string DotNetty = "akka.remote.dot-netty.tcp";

    /// <summary>
    /// The settings that the user must not change, because they decide which messages and types a node accepts from the network.
    /// </summary>
    private static readonly string[] FixedSettings =
    [
        "akka.actor.provider", "akka.stdout-logger-class", "akka.remote.untrusted-mode", "akka.remote.trusted-selection-paths",
        "akka.remote.use-passive-connections", "akka.actor.serializers.actorquorum",
        "akka.actor.serializers.json", "akka.actor.serializers.proto", "akka.actor.serializers.daemon-create",
        "akka.actor.serializers.bytes", "akka.actor.serializers.akka-containers", "akka.actor.serializers.akka-misc",
        "akka.actor.serializers.primitive", "akka.actor.serializers.akka-system-msg",
    ];

    private static readonly string[] Actors = ["node", "election", "storage", "snapshots", "clock", "remote"];
    private static readonly string[] DispatcherPaths = [.. Actors.Select(GetDispatcher)];

    /// <summary>Returns the path of an actor's dispatcher in <c>NodeSystem.conf</c>.</summary>
    public static string GetDispatcher(string actor) => $"akka.actorquorum.{actor}";

    /// <summary>
    /// Combines the settings. The user's settings override those derived from the node, which override the defaults.
    /// </summary>
    public static Config Create(NodeSystemOptions options)
    {
        var text = string.Join('\n', GetSocketSettings(options).Concat(GetRuntimeSettings(options.Runtime)));
        var nodeSettings = ConfigurationFactory.ParseString(text).WithFallback(AkkaDefaults.Settings);

        // Route Akka's own log events to the node's logger factory, which forwards them to the loggers that the user listed in
        // akka.loggers.
        var settings = ConfiguredAkkaLoggers.Replace(options.Akka ?? Config.Empty, typeof(AkkaLog)).WithFallback(nodeSettings);

        // Akka starts the stdout logger first and gives it a separate log level. Keep the two levels equal.
        return ConfigurationFactory.ParseString($"akka.stdout-loglevel = {settings.GetString("akka.loglevel")}").WithFallback(settings);
    }

    /// <summary>Finds a class that a setting names. Akka's own classes need no assembly name.</summary>
    public static Type? FindClass(string name) => name.Contains(',', StringComparison.Ordinal)
        ? Type.GetType(name)
        : Type.GetType($"{name}, Akka") ?? Type.GetType($"{name}, Akka.Remote");

    /// <summary>Creates a configuration error without a file or line, because Akka's settings do not record their origin.</summary>
    public static ConfigurationException CreateError(string problem, Exception? cause = null) =>
        new("the akka section", line: 0, problem, cause);

    /// <summary>Rejects settings that would break a node, such as letting Akka drop messages or create types that a sender names.</summary>
    public static void Check(Config settings, LimitOptions limits)
    {
        foreach (var path in FixedSettings)
        {
            var (actual, expected) = (settings.GetValue(path).ToString(), AkkaDefaults.Settings.GetValue(path).ToString());
            if (actual == expected) continue;
            throw CreateError($"{path} must be {expected}, but is {actual}: remove this setting.");
        }

        if (settings.GetBoolean("akka.actor.serialize-messages"))
            throw CreateError("akka.actor.serialize-messages must be off: messages inside a node have no serializer.");

        // Akka.NET users often enable TLS with this DotNetty setting. Ignoring it silently would leave the connections unencrypted.
        if (settings.GetBoolean($"{DotNetty}.enable-ssl") && !settings.GetStringList("akka.remote.enabled-transports").Contains(DotNetty))
            throw CreateError($"{DotNetty}.enable-ssl has no effect, because nodes do not use DotNetty: set akka.remote.socket.tls.");

        var neededBytes = (long)limits.FrameSizeBytes + EnvelopeBytes;
        foreach (var transport in settings.GetStringList("akka.remote.enabled-transports", []))
        {
            CheckTransportClasses(settings, transport);

            // Akka drops larger messages. A transport without this setting has no limit.
            var path = $"{transport}.maximum-frame-size";
            if (!settings.HasPath(path) || settings.GetByteSize(path) >= neededBytes) continue;
            throw CreateError($"{path} must be at least {neededBytes} bytes: limits.frame-size and {EnvelopeBytes} for the envelope.");
        }
    }

    /// <summary>Loads the dispatchers and mailboxes of the node's actors. Akka would do so only when each actor starts.</summary>
    public static void CheckDispatchers(ActorSystem system)
    {
        var provider = ((ExtendedActorSystem)system).Provider;
        foreach (var actor in Actors)
        {
            var deploy = provider.Deployer.Lookup(provider.Guardian.Path / actor) ?? Deploy.Local;
            var path = string.IsNullOrEmpty(deploy.Dispatcher) ? GetDispatcher(actor) : deploy.Dispatcher;
            var props = Props.Empty.WithDispatcher(path).WithMailbox(deploy.Mailbox);
            try
            {
                system.Mailboxes.GetMailboxType(props, system.Dispatchers.Lookup(path).Configurator.Config);
            }
            catch (Exception cause)
            {
                throw CreateError($"{path} or its mailbox is invalid: {cause.GetBaseException().Message.TrimEnd('.')}.", cause);
            }
        }
    }

    /// <summary>Checks that the transport and adapter classes exist, because Akka.Remote can hang at startup if one is missing.</summary>
    private static void CheckTransportClasses(Config settings, string transport)
    {
        var adapters = settings.GetStringList($"{transport}.applied-adapters", []).Select(name => $"akka.remote.adapters.{name}");
        foreach (var path in adapters.Append($"{transport}.transport-class"))
        {
            var name = settings.GetString(path, null) ?? AkkaKeys.Reference.GetString(path, null)
                ?? throw CreateError($"{path} is missing: set it, or correct enabled-transports or applied-adapters.");
            if (FindClass(name) is null) throw CreateError($"{path} names \"{name}\", but this application has no such class: correct it.");
        }
    }

    private static IEnumerable<string> GetSocketSettings(NodeSystemOptions options)
    {
        yield return $$"""
            akka.remote.socket {
              hostname = "{{options.Address.Host}}"
              port = {{options.Address.Port}}
              maximum-frame-size = {{options.Limits.FrameSizeBytes + EnvelopeBytes}}b
              send-queue = {{SendQueueBytes(options.Limits)}}b
              insecure = {{(options.IsInsecure ? "on" : "off")}}
            }
            """;
        if (options.Listen is { } listen)
            yield return $"akka.remote.socket {{ bind-hostname = \"{listen.Host}\", bind-port = {listen.Port} }}";
    }

    /// <summary>
    /// Sizes a connection's send queue for the most that the actors can send while each of them runs once: either a leader's full window of
    /// unacknowledged AppendEntries, or all the requests that a follower forwards to a new leader. One extra frame leaves space for other
    /// messages.
    /// </summary>
    private static long SendQueueBytes(LimitOptions limits)
    {
        // The last entry of an AppendEntries can push it past append-size.
        var appendBytes = (long)limits.AppendSizeBytes + limits.RequestSizeBytes + EnvelopeBytes;
        var passBytes = Math.Max(limits.AppendWindow * appendBytes, limits.PendingSizeBytes);
        return Math.Min(passBytes + limits.FrameSizeBytes + EnvelopeBytes, SendQueueLimitBytes);
    }

    private static IEnumerable<string> GetRuntimeSettings(NodeRuntime runtime) => runtime switch
    {
        NodeRuntime.Pool => DispatcherPaths.Append("akka.actor.default-dispatcher").Append("akka.actor.internal-dispatcher")
            .Select(path => $"{path}.executor = thread-pool-executor"),
        NodeRuntime.Threads => DispatcherPaths.Select(path => $"{path}.executor = \"{typeof(ActorThreadExecutor).FullName}, ActorQuorum\""),
        _ => [],
    };
}
