using ActorQuorum.Core.Raft.Log;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Members;

/// <summary>Raft §6: the latest configuration in the log is in force from the moment it is appended until it is truncated.</summary>
internal sealed class LatestConfigurationIsUsed : ClusterInvariant
{
    private readonly SortedDictionary<int, (long Index, long LastIndex, long Generation)> _seen = [];

    public override void Changed(SimulatedNode node, CoreView before)
    {
        var core = node.Core;
        var log = node.Core.Log;
        var now = (core.MembershipIndex, log.LastIndex, log.Generation);
        var last = _seen.GetValueOrDefault(node.Number);
        if (now == last) return;
        _seen[node.Number] = now;
        var index = core.MembershipIndex;
        Require(index <= log.LastIndex, $"{node.Name} uses the configuration at {index}, but its log ends at {log.LastIndex}");

        // Compare only uncommitted configurations with the log. A committed configuration may have come from a snapshot.
        if (index > core.CommitIndex)
            Require(
                node.GetEntry(index) is { Kind: EntryKind.Configuration } used && used.Payload.Span.SequenceEqual(core.Membership.Encode()),
                $"{node.Name} uses a configuration at {index} ({Majority.Describe(core.Membership)}) that is not in its log");

        // Scan only the new entries, unless the log's generation has changed, which means that it was truncated.
        var checkedIndex = now.Generation == last.Generation ? last.LastIndex : log.BaseIndex;
        for (var later = Math.Max(index, checkedIndex) + 1; later <= log.LastIndex; later++)
            Require(
                later <= log.BaseIndex || node.GetEntry(later).Kind != EntryKind.Configuration,
                $"{node.Name} uses the configuration at {index}, but its log has a later one at {later}");
    }

    public override void Crashed(SimulatedNode node) => _seen.Remove(node.Number);
}
