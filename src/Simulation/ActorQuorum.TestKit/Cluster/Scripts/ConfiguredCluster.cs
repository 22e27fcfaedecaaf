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
        var initialMembers = members.Select(member => NodeOptionsReader.Load(sources with { NodeName = member.Name })).ToList();
        if (initialMembers[0].Election.Protocol != ElectionProtocol.Raft)
            throw new ConfigurationException(sources.Name, 0, "a SimulatedCluster runs Raft: set election.protocol = raft.");
        return new(CommandSet.Current, members.Count, seed, Configure, build: build, founders: members);

        NodeOptions Configure(NodeOptions simulated)
        {
            // A node that the test adds later gets the settings of the first initial member.
            var configured = initialMembers.Find(initial => initial.Name == simulated.Name) ?? initialMembers[0];
            var options = configured with { Name = simulated.Name, Members = simulated.Members, DataDirectory = simulated.DataDirectory };
            return configure?.Invoke(options) ?? options;
        }
    }
}
