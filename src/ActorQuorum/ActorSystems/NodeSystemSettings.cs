using System.Globalization;
using System.Text;
using ActorQuorum.Configuration;
using Akka.Configuration;

namespace ActorQuorum.Hosting;

internal static class NodeSystemSettings
{
    /// <summary>Room for the actor's path and Akka's envelopes around a message of <c>limits.frame-size</c>.</summary>
    public const int EnvelopeBytes = 64 << 10;

    // A connection's send queue must fit in a single array.
    private const long SendQueueLimitBytes = 1L << 30;

    private static readonly string[] Dispatchers =
    [
        NodeDispatchers.Node, NodeDispatchers.Election, NodeDispatchers.Storage, NodeDispatchers.Snapshots, NodeDispatchers.Clock,
        NodeDispatchers.Remote,
    ];

    /// <summary>
    /// Combines the settings. The user's settings override those derived from the node, which override the defaults.
    /// </summary>
    public static Config Create(NodeSystemOptions options)
    {
        var text = new StringBuilder();
        AppendSocket(text, options);
        AppendRuntime(text, options);
        var nodeSettings = ConfigurationFactory.ParseString(text.ToString()).WithFallback(AkkaDefaults.Settings);
        var settings = (options.Akka ?? Config.Empty).WithFallback(nodeSettings);

        // Akka starts the stdout logger first and gives it a separate log level. Keep the two levels equal.
        return ConfigurationFactory.ParseString($"akka.stdout-loglevel = {settings.GetString("akka.loglevel")}").WithFallback(settings);
    }

    private static void AppendSocket(StringBuilder text, NodeSystemOptions options)
    {
        text.AppendLine(
            CultureInfo.InvariantCulture,
            $$"""
            akka.remote.socket {
              hostname = "{{options.Address.Host}}"
              port = {{options.Address.Port}}
              maximum-frame-size = {{options.Limits.FrameSizeBytes + EnvelopeBytes}}b
              send-queue = {{SendQueueBytes(options.Limits)}}b
              insecure = {{(options.IsInsecure ? "on" : "off")}}
            }
            """);
        if (options.Listen is not { } listen) return;
        text.AppendLine(
            CultureInfo.InvariantCulture, $"akka.remote.socket {{ bind-hostname = \"{listen.Host}\", bind-port = {listen.Port} }}");
    }

    /// <summary>
    /// Sizes the queue for the most that the actors can send in one pass of the event loop: a leader's full append window, or all
    /// requests that a follower forwards to a new leader. One extra frame leaves room for other messages.
    /// </summary>
    private static long SendQueueBytes(LimitOptions limits)
    {
        // The last entry of an AppendEntries can push it past append-size.
        var appendBytes = (long)limits.AppendSizeBytes + limits.RequestSizeBytes + EnvelopeBytes;
        var passBytes = Math.Max(limits.AppendWindow * appendBytes, limits.PendingSizeBytes);
        return Math.Min(passBytes + limits.FrameSizeBytes + EnvelopeBytes, SendQueueLimitBytes);
    }

    private static void AppendRuntime(StringBuilder text, NodeSystemOptions options)
    {
        if (options.Runtime == NodeRuntime.Pool)
        {
            foreach (var dispatcher in Dispatchers.Append("akka.actor.default-dispatcher").Append("akka.actor.internal-dispatcher"))
                text.AppendLine(CultureInfo.InvariantCulture, $"{dispatcher}.executor = thread-pool-executor");
            return;
        }

        var separate = options.Runtime == NodeRuntime.Threads ? Dispatchers : options.HasStorageThread ? [NodeDispatchers.Storage] : [];
        foreach (var dispatcher in separate)
            text.AppendLine(
                CultureInfo.InvariantCulture, $"{dispatcher}.executor = \"{typeof(ActorThreadExecutor).FullName}, ActorQuorum\"");
    }
}
