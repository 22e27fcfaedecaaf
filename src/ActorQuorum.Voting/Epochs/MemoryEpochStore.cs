using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Voting.Epochs;

/// <summary>Stores the epoch in memory, for a node without a data directory.</summary>
internal sealed class MemoryEpochStore : IEpochStore
{
    public VotingEpoch Current { get; private set; }

    public void Save(VotingEpoch epoch) => Current = epoch;

    public void Dispose()
    {
    }
}
