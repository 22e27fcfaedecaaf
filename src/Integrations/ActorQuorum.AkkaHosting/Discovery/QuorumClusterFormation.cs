using ActorQuorum.AkkaHosting.Discovery;
using Akka.Actor;
using Akka.Configuration;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// The Akka extension ID of <see cref="ClusterFormation"/>, which forms an Akka.Cluster without seed nodes. It validates the settings
/// before it starts the extension. HOCON files name this type in <c>akka.extensions</c>.
/// </summary>
internal sealed class QuorumClusterFormation : ExtensionIdProvider<ClusterFormation>
{
    public const string Section = "akka.cluster.quorum-formation";

    public override ClusterFormation CreateExtension(ExtendedActorSystem system)
    {
        var config = system.Settings.Config;
        if (!system.Settings.HasCluster)
        {
            throw new ConfigurationException(
                $"The actor system '{system.Name}' uses ActorQuorum's cluster formation without Akka.Cluster: "
                + "call WithClustering(), or set akka.actor.provider = cluster.");
        }

        if (config.GetStringList("akka.cluster.seed-nodes", []) is { Count: > 0 } seeds)
        {
            throw new ConfigurationException(
                $"The actor system '{system.Name}' uses ActorQuorum's cluster formation, but also has seed nodes ({seeds[0]}). "
                + "They could form a second cluster: remove ClusterOptions.SeedNodes or akka.cluster.seed-nodes.");
        }

        return new(system, TimeToLiveSetting.Read(config.GetConfig(Section), Section, new QuorumClusterFormationOptions().TimeToLive));
    }
}
