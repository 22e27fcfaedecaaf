using ActorQuorum.Configuration;
using Akka.Configuration;
using ConfigurationException = ActorQuorum.Configuration.ConfigurationException;

namespace ActorQuorum.Hosting;

/// <summary>
/// Rejects settings that would break a node, for example by letting Akka drop messages or instantiate types chosen by the sender.
/// </summary>
internal static class NodeSystemCheck
{
    private const string DotNetty = "akka.remote.dot-netty.tcp";

    private static readonly string[] FixedSettings =
    [
        "akka.actor.provider", "akka.stdout-logger-class", "akka.remote.untrusted-mode", "akka.remote.trusted-selection-paths",
        "akka.remote.use-passive-connections", "akka.actor.serializers.actorquorum",
        "akka.actor.serializers.json", "akka.actor.serializers.proto", "akka.actor.serializers.daemon-create",
        "akka.actor.serializers.bytes", "akka.actor.serializers.akka-containers", "akka.actor.serializers.akka-misc",
        "akka.actor.serializers.primitive", "akka.actor.serializers.akka-system-msg",
    ];

    /// <summary>The error has no file or line, because Akka's settings do not record their origin.</summary>
    public static ConfigurationException CreateError(string problem, Exception? cause = null) =>
        new("the akka section", line: 0, problem, cause);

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

        // Akka.NET users know this setting. Ignoring it would leave the connections unencrypted.
        if (settings.GetBoolean($"{DotNetty}.enable-ssl") && !settings.GetStringList("akka.remote.enabled-transports").Contains(DotNetty))
            throw CreateError($"{DotNetty}.enable-ssl has no effect, because nodes do not use DotNetty: set akka.remote.socket.tls.");

        var neededBytes = (long)limits.FrameSizeBytes + NodeSystemSettings.EnvelopeBytes;
        foreach (var transport in settings.GetStringList("akka.remote.enabled-transports", []))
        {
            // Akka drops larger messages. A transport without this setting has no limit.
            var path = $"{transport}.maximum-frame-size";
            if (!settings.HasPath(path) || settings.GetByteSize(path) >= neededBytes) continue;
            throw CreateError(
                $"{path} must be at least {neededBytes} bytes: limits.frame-size and {NodeSystemSettings.EnvelopeBytes} for the envelope.");
        }
    }
}
