using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Remoting;

namespace ActorQuorum.Voting.Actors;

/// <summary>
/// The transport settings for the broadcast election. A node starts without known peers, so it accepts any node with the same cluster ID.
/// </summary>
internal static class VotingPeers
{
    /// <summary>
    /// The maximum size of a message. It is large enough for a member list with the maximum number of members and the longest names.
    /// </summary>
    public const int FrameSizeBytes = 2 << 20;

    /// <summary>The minimum interval between identical warnings about a node.</summary>
    public static readonly TimeSpan WarningPeriod = TimeSpan.FromSeconds(10);

    public static PeerOptions CreateOptions(ulong clusterId, VotingMember self, TimeProvider time) => new()
    {
        ClusterId = clusterId,
        Self = self.Id,
        Incarnation = self.Id.Value,
        Contact = new(self.Name, self.Host, self.Port, self.BirthMs),
        AcceptsUnknownPeers = static () => true,
        FrameSizeBytes = FrameSizeBytes,
        WarningPeriod = WarningPeriod,
        Time = time,
    };
}
