using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Voting.Epochs;

/// <summary>
/// Keeps the broadcast election's epoch only in memory, for a node without a data directory. After a restart, such a node continues
/// from its clock (<see cref="VotingStartup.GetFirstCounter"/>) or from the epochs of other nodes.
/// </summary>
internal sealed class MemoryEpochStore : IEpochStore
{
    public VotingEpoch Current { get; private set; }

    public void Save(VotingEpoch epoch) => Current = epoch;

    public void Dispose()
    {
    }
}
