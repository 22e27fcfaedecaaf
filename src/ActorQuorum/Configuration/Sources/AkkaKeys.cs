using Akka.Configuration;
using Akka.Remote;
using AkkaObject = Akka.Configuration.Hocon.HoconObject;

namespace ActorQuorum.Configuration.Sources;

/// <summary>
/// The known keys of the <c>akka</c> section and their defaults, from the reference configurations of the node, Akka.Remote and Akka. They
/// are used to detect typos and to normalize the spelling of keys.
/// </summary>
internal static class AkkaKeys
{
    public const string Root = "akka";

    public static Config Reference => field ??= AkkaDefaults.Settings
        .WithFallback(ConfigurationFactory.FromResource<RemoteActorRefProvider>("Akka.Remote.Configuration.Remote.conf"))
        .WithFallback(ConfigurationFactory.Default());

    /// <summary>Returns the keys directly below a path, which starts with <c>akka</c>.</summary>
    public static HashSet<string> GetKnown(IReadOnlyList<string> path)
    {
        var keys = new HashSet<string>(StringComparer.Ordinal);
        for (var config = Reference; config is not null; config = config.Fallback)
        {
            AkkaObject? found = config.Root.GetObject();
            foreach (var step in path)
                found = found is not null && found.Items.TryGetValue(step, out var value) && value.IsObject() ? value.GetObject() : null;
            if (found is not null) keys.UnionWith(found.Items.Keys);
        }

        return keys;
    }
}
