using Akka.Configuration;
using Akka.Remote;
using AkkaObject = Akka.Configuration.Hocon.HoconObject;

namespace ActorQuorum.Configuration.Sources;

/// <summary>The keys that a node's actor system knows, with their defaults.</summary>
internal static class AkkaKeys
{
    public const string Root = "akka";

    private static readonly Lazy<Config> s_reference = new(() => AkkaDefaults.Settings
        .WithFallback(ConfigurationFactory.FromResource<RemoteActorRefProvider>("Akka.Remote.Configuration.Remote.conf"))
        .WithFallback(ConfigurationFactory.Default()));

    public static Config Reference => s_reference.Value;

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
