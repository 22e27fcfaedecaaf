using ActorQuorum.Configuration;
using Akka.Configuration;

namespace ActorQuorum.Hosting;

/// <summary>
/// Rejects settings that would break a node, for example by letting Akka drop messages or instantiate types chosen by the sender.
/// </summary>
internal static class NodeSystemCheck
{
    private static readonly string[] FixedSettings =
    [
        "akka.actor.provider", "akka.stdout-logger-class", "akka.remote.untrusted-mode", "akka.remote.trusted-selection-paths",
        "akka.remote.use-passive-connections", "akka.actor.serializers.actorquorum",
        "akka.actor.serializers.json", "akka.actor.serializers.proto", "akka.actor.serializers.daemon-create",
        "akka.actor.serializers.bytes", "akka.actor.serializers.akka-containers", "akka.actor.serializers.akka-misc",
        "akka.actor.serializers.primitive", "akka.actor.serializers.akka-system-msg",
    ];

    public static void Check(Config settings, LimitOptions limits)
    {
        foreach (var path in FixedSettings)
        {
            var (actual, expected) = (settings.GetValue(path).ToString(), NodeSystemSettings.Defaults.GetValue(path).ToString());
            if (actual == expected) continue;
            throw new InvalidOperationException($"{path} must be {expected}, but is {actual}: remove it from the akka section.");
        }

        if (settings.GetBoolean("akka.actor.serialize-messages"))
            throw new InvalidOperationException("akka.actor.serialize-messages must be off: messages inside a node have no serializer.");

        var neededBytes = (long)limits.FrameSizeBytes + NodeSystemSettings.EnvelopeBytes;
        foreach (var transport in settings.GetStringList("akka.remote.enabled-transports", []))
        {
            // Akka drops larger messages. A transport without this setting has no limit.
            var path = $"{transport}.maximum-frame-size";
            if (!settings.HasPath(path) || settings.GetByteSize(path) >= neededBytes) continue;
            throw new InvalidOperationException(
                $"{path} must be at least {neededBytes} bytes: limits.frame-size and {NodeSystemSettings.EnvelopeBytes} for the envelope.");
        }
    }
}
