using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Voting.Epochs;

/// <summary>Stores the latest epoch (the counterpart of a Raft term) that a node of the broadcast election has accepted.</summary>
internal interface IEpochStore : IDisposable
{
    VotingEpoch Current { get; }

    /// <summary>Stores an epoch, which is durable when the call returns. Once a call has failed, all later calls fail too.</summary>
    void Save(VotingEpoch epoch);
}
