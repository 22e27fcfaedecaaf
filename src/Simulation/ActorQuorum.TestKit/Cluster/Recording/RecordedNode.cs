using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.TestKit.Cluster.Recording;

/// <summary>
/// The state of a node in a recording of a simulation, which a web page replays as an animation. Members are identified by name.
/// <c>Start</c> is the last compacted index, and <c>Terms</c> describes the entries after it as [term, count] pairs.
/// </summary>
internal sealed record RecordedNode(string Name, long Term, string? Vote, long Start, IReadOnlyList<long[]> Terms)
{
    /// <summary>The role; null if the node is not running.</summary>
    public Role? Role { get; init; }

    public string? Leader { get; init; }

    /// <summary>The last entry known to be committed; null if the node is not running.</summary>
    public long? Commit { get; init; }

    /// <summary>The time at which the current pause ends, in microseconds, or null.</summary>
    public long? PausedUntil { get; init; }

    /// <summary>The voters in the node's configuration; null if the node is not running.</summary>
    public IEnumerable<string?>? Voters { get; init; }

    /// <summary>Captures a node's current state. For a stopped node, only the state on disk is captured.</summary>
    public static RecordedNode Of(SimulatedNode node, Func<MemberId, string?> getName)
    {
        if (!node.IsRunning || !node.HasProcess)
        {
            return node.RecordedLog is { State: var state } disk
                ? new(node.Name, state.Term, getName(state.Vote), disk.BaseIndex, RunLengthEncode(disk.Terms))
                : new(node.Name, 0, null, 0, []);
        }

        var core = node.Core;
        return new(node.Name, core.Term, getName(core.Vote), core.Log.BaseIndex, RunLengthEncode(node.LogTerms))
        {
            Role = core.Role, Leader = getName(core.Leader), Commit = core.CommitIndex, Voters = GetVoterNames(core.Membership, getName),
        };
    }

    /// <summary>Returns the names of the voters, including the outgoing voters of a joint configuration.</summary>
    public static IEnumerable<string?> GetVoterNames(Membership membership, Func<MemberId, string?> getName) =>
        membership.Members.Where(member => !member.IsLearner).Select(member => getName(member.Id)).Order(StringComparer.Ordinal);

    /// <summary>Run-length encodes terms as [term, count] pairs.</summary>
    public static IReadOnlyList<long[]> RunLengthEncode(IEnumerable<long> terms)
    {
        List<long[]> runs = [];
        foreach (var term in terms)
        {
            if (runs.Count > 0 && runs[^1][0] == term) runs[^1][1]++;
            else runs.Add([term, 1]);
        }

        return runs;
    }
}
