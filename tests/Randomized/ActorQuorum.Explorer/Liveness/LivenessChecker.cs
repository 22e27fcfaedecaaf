using ActorQuorum.Explorer.Model;
using ActorQuorum.Explorer.States;

namespace ActorQuorum.Explorer.Liveness;

/// <summary>
/// Checks that a state is no dead end. It runs each quorum alone, because starting all nodes would hide a cluster that needs more than
/// a quorum. It then runs all nodes, and each leader that has no quorum by itself.
/// </summary>
/// <remarks>
/// A run depends only on its own nodes and on the history, so the checker skips a run that it has made for another state.
/// </remarks>
internal sealed class LivenessChecker
{
    private readonly HashSet<ulong> _checked = [];

    public int Runs => _checked.Count;

    public void Check(World world)
    {
        var all = NodeSet.Of(world.Nodes.Select(node => node.Number));
        var history = StateHash.Of(world.History);
        if (!world.History.IsRolledBack)
        {
            var quorums = Promises.ListQuorums(world);
            foreach (var quorum in quorums.Where(quorum => quorum != all)) Run(quorum, static run => run.Check());
            foreach (var leader in world.Nodes.Where(node => node.IsLeader))
                if (leader.Core.Membership.Members.Any(member => !member.IsLearner && member.Id != leader.Core.Self))
                    Run(NodeSet.Of([leader.Number]), static run => run.CheckStepsDown(), salt: 1);
        }

        Run(all, static run => run.Check());

        void Run(NodeSet running, Action<QuorumRun> check, ulong salt = 0)
        {
            var key = history + salt;
            foreach (var number in running.Numbers) key = StateHash.Add(key, world[number].Hash);
            foreach (var next in world.Events)
                if (running.Contains(next.From) && next.Input is not Core.Raft.Messages.Received)
                    key += next.Hash;
            if (!_checked.Add(key)) return;
            try
            {
                check(new(world, running));
            }
            catch (ViolationException violation)
            {
                throw new ViolationException(violation.Guarantee, $"when the nodes {running.Digits} run alone, {violation.Detail}");
            }
        }
    }
}
