using ActorQuorum.Client;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster.Calls;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// The production client of a simulated workload process, together with the simulated network link through which faults can affect it. Each
/// restart of the process creates a new one.
/// </summary>
internal sealed record ProgramClient(QuorumClient Client, ClientLink Link)
{
    public QuorumStore Store => Client.Store;
}
