using Akka.Configuration;

namespace ActorQuorum.Configuration;

/// <summary>
/// The default Akka.NET settings of a node's actor system, from the embedded <c>NodeSystem.conf</c>. The user's <c>akka { }</c> section
/// overrides them.
/// </summary>
internal static class AkkaDefaults
{
    public static Config Settings { get; } = ConfigurationFactory.FromResource<NodeOptions>("NodeSystem.conf");
}
