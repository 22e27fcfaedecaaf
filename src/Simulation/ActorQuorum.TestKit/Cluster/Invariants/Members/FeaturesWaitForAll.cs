using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Cluster.Invariants.Replication;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Members;

/// <summary>
/// Simulator invariant for rolling upgrades. The <i>feature level</i> is the cluster-wide version that determines which commands may be
/// used, like etcd's cluster version.
/// </summary>
/// <remarks>
/// <list type="bullet">
/// <item>A leader raises the level beyond the previous release's only if every voter has run a release that supports it.</item>
/// <item>A leader appends a command only after the level that the command needs is committed.</item>
/// <item>A node stops as too old only because of a level that some leader has appended.</item>
/// </list>
/// </remarks>
internal sealed class FeaturesWaitForAll(IReadOnlyList<SimulatedNode> nodes, CommittedIsDurable committed, CoverageCounts coverage)
    : ClusterInvariant
{
    private int _appendedLevel = FeatureLevel.Initial;
    private int _committedLevel = FeatureLevel.Initial;
    private int _checkedEntries;

    public override void Changed(SimulatedNode node, CoreView before)
    {
        for (; _checkedEntries < committed.Entries.Count; _checkedEntries++)
        {
            if (committed.Entries[_checkedEntries].Entry is { Kind: EntryKind.FeatureLevel } raise)
                _committedLevel = Math.Max(_committedLevel, FeatureLevel.Decode(raise.Payload.Span));
        }

        var core = node.Core;
        if (core.Role != Role.Leader) return;
        for (var index = Math.Max(before.LastIndex + 1, core.Log.FirstIndex); index <= core.Log.LastIndex; index++)
        {
            var entry = node.GetEntry(index);
            if (entry.Term != core.Term) continue;
            if (entry.Kind == EntryKind.FeatureLevel) CheckRaise(node, FeatureLevel.Decode(entry.Payload.Span));
            else if (entry.Kind == EntryKind.Command) CheckCommand(node, entry);
        }
    }

    /// <summary>Called when a node has stopped, or has not started, because its release is too old.</summary>
    public void OnReleaseTooOld(SimulatedNode node, CommandSet release)
    {
        coverage.ReleasesTooOld++;
        Require(
            release.SupportedLevel < _appendedLevel,
            $"{node.Name} cannot run a release with level {release.SupportedLevel}, but no leader has raised the level beyond that");
    }

    private void CheckRaise(SimulatedNode leader, int level)
    {
        _appendedLevel = Math.Max(_appendedLevel, level);
        if (level <= leader.Release.PreviousLevel) return;
        foreach (var voter in nodes.Where(node => leader.Core.Membership.IsVoter(node.Id)))
        {
            Require(
                voter.HighestReleaseLevel >= level,
                $"{leader.Name} raises the feature level to {level}, but {voter.Name} has never run a release that supports it");
        }
    }

    private void CheckCommand(SimulatedNode leader, Entry entry)
    {
        var needed = leader.Release.GetLevel(entry.Payload);

        // A restored cluster has its level in its first snapshot instead of in an entry.
        Require(
            needed <= Math.Max(_committedLevel, leader.Level),
            $"{leader.Name} appends a command of feature level {needed} at {entry.Index}, but the committed level is {_committedLevel}");
    }
}
