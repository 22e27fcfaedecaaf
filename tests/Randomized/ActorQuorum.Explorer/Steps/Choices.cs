using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Explorer.Model;

namespace ActorQuorum.Explorer.Steps;

/// <summary>Lists the steps that are possible in a state. No fault is left out because another one is in progress.</summary>
internal static class Choices
{
    public static IEnumerable<Step> List(World world, StepKind kind)
    {
        var nodes = world.Nodes.Where(node => !node.IsStopped);
        var leaders = nodes.Where(node => node.IsLeader);
        return kind switch
        {
            StepKind.Run => world.FindNext() >= 0 ? [new(kind, 1)] : [],
            StepKind.Wait => [new(kind, 1)],
            StepKind.Deliver => ForEvents(world.CanArrive),
            StepKind.Delay => ForEvents(next => !next.IsDelayed),
            StepKind.Lose => ForEvents(next => !next.IsLocal),
            StepKind.Duplicate => ForEvents(next => next.Input is Received),
            StepKind.Batch => ForNodes(nodes.Where(node => world.Events.Exists(next => next.To == node.Number))),

            // A side and its complement are the same partition, so the last node is never on the named side.
            StepKind.Cut =>
                from side in NodeSet.ListAll(world.Shape.Nodes - 1) where side != world.Partition select new Step(kind, side.Digits),
            StepKind.Heal => world.Partition.Count > 0 ? [new(kind)] : [],
            StepKind.Disconnect => ForPairs(leaders, (leader, other) => leader != other),
            StepKind.Tick or StepKind.Pause or StepKind.Crash or StepKind.Wipe or StepKind.Move => ForNodes(nodes),
            StepKind.Timeout => ForNodes(nodes.Where(node => !node.Core.Membership.Members.IsEmpty)),
            StepKind.Write or StepKind.Transfer => ForNodes(leaders),
            StepKind.Read => ForNodes(leaders).Concat(ForPairs(leaders, (leader, other) => other.Core.CanWitness && leader != other)),
            StepKind.Snapshot => ForNodes(nodes.Where(node => node.AppliedIndex > node.Disk.Snapshot.Index && !IsInstalling(node))),
            StepKind.Offer => ForPairs(leaders, (leader, other) => leader.Disk.Snapshot.Index > 0 && leader != other),
            StepKind.Add or StepKind.Learner => ForChanges(member => member is null),
            StepKind.Promote => ForChanges(member => member is { IsLearner: true }),
            StepKind.Remove => ForChanges(member => member is not null),
            StepKind.Update => ForPairs(leaders, (leader, other) => leader.Core.Membership.Find(other.Core.Self) is not null),
            StepKind.Restore =>
                from node in nodes
                from age in Enumerable.Range(1, world.Backups.Count(backup => backup.Node == node.Number))
                select new Step(kind, node.Number, age),
            StepKind.Confirm => ForNodes(nodes.Where(node => node.Disk.Origin == Origin.Moved)),
            _ => throw new ArgumentOutOfRangeException(nameof(kind)),
        };

        bool IsInstalling(Node node) => world.Events.Exists(next => next.To == node.Number && next.Input is SnapshotInstalled);

        IEnumerable<Step> ForNodes(IEnumerable<Node> chosen) => chosen.Select(node => new Step(kind, node.Number));

        IEnumerable<Step> ForEvents(Func<Event, bool> includes) =>
            Enumerable.Range(0, world.Events.Count).Where(at => includes(world.Events[at])).Select(at => new Step(kind, at));

        IEnumerable<Step> ForPairs(IEnumerable<Node> firsts, Func<Node, Node, bool> includes) =>
            from first in firsts from second in nodes where includes(first, second) select new Step(kind, first.Number, second.Number);

        IEnumerable<Step> ForChanges(Func<ClusterMember?, bool> includes) =>
            from leader in leaders
            from set in NodeSet.ListAll(world.Shape.Nodes)
            where set.Numbers.All(number => includes(leader.Core.Membership.Find(Shape.ToId(number))))
            select new Step(kind, leader.Number, set.Digits);
    }

    public static bool IsPossible(World world, Step step) =>
        step.Kind is StepKind.Run or StepKind.Wait || List(world, step.Kind).Contains(step);
}
