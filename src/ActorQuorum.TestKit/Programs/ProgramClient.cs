using ActorQuorum.Client;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster.Calls;

namespace ActorQuorum.TestKit.Programs;

/// <summary>The client of one start of a program, and the network of its machine.</summary>
internal sealed record ProgramClient(QuorumClient Client, ClientLink Link)
{
    public QuorumStore Store => Client.Store;
}
