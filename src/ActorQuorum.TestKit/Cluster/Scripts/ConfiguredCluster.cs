using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Sources;
using ActorQuorum.StateMachine;

namespace ActorQuorum.TestKit.Cluster.Scripts;

/// <summary>
/// Starts a <see cref="SimulatedCluster"/> from the HOCON settings of a real cluster. It parses them with the same reader as the server
/// command <c>aq run</c>, so that a test uses its production settings.
/// </summary>
internal static class ConfiguredCluster
{
    public static SimulatedCluster Start(
        SettingSources sources, ulong seed, Func<NodeOptions, NodeOptions>? configure, Action<QuorumBuilder>? build)
    {
        var members = NodeOptionsReader.LoadMembers(sources);
        var founders = members.Select(member => NodeOptionsReader.Load(sources with { NodeName = member.Name })).ToList();
        if (founders[0].Election.Protocol != ElectionProtocol.Raft)
            throw new ConfigurationException(sources.Name, 0, "a SimulatedCluster runs Raft: set election.protocol = raft.");
        return new(CommandSet.Current, members.Count, seed, Configure, build: build, founders: members);

        NodeOptions Configure(NodeOptions simulated)
        {
            // A node that the test adds later gets the settings of the first initial member.
            var read = founders.Find(founder => founder.Name == simulated.Name) ?? founders[0];
            var options = read with { Name = simulated.Name, Members = simulated.Members, DataDirectory = simulated.DataDirectory };
            return configure?.Invoke(options) ?? options;
        }
    }
}
