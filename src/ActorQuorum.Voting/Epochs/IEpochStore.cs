using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Voting.Epochs;

/// <summary>Stores the epoch that this node accepted last.</summary>
internal interface IEpochStore : IDisposable
{
    VotingEpoch Current { get; }

    /// <summary>The epoch is durable when the call returns. Once a call has failed, all later calls fail too.</summary>
    void Save(VotingEpoch epoch);
}
