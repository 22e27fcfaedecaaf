using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Tests.Harness;
using static ActorQuorum.Core.Tests.Harness.Changes;

namespace ActorQuorum.Core.Tests.Properties;

/// <summary>Short runs seldom give the members very different logs. These elections begin with any logs that Raft permits.</summary>
public sealed class ElectionModelTests
{
    private const int NodeCount = 5;

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(1)]
    public void Only_a_log_that_is_up_to_date_wins_and_all_others_then_follow_it(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 300; round++)
        {
            // The leader of each term has continued a part of an earlier log.
            List<long[]> histories = [[1]];
            for (var term = 2L; term < 6; term++) histories.Add([.. DrawPart(), .. Enumerable.Repeat(term, 1 + random.Next(4))]);
            var logs = Enumerable.Range(0, 3 + random.Next(3)).Select(_ => DrawPart()).ToList();
            var cluster = CoreCluster.Of(logs.Count, number => logs[number - 1], _ => 5);
            var copies = cluster.Nodes.ToList().Where(_ => random.Next(4) == 0).Select(node => node.Restart(isCopy: true)).ToList();
            var absent = cluster.Nodes.Where(_ => random.Next(4) == 0).ToList();
            absent.ForEach(node => cluster.Isolate(node));
            cluster.Run(TimeSpan.FromSeconds(3));

            var present = cluster.Nodes.Except(absent).ToList();
            var mayElect = absent.Count == 0 || IsMajority(present.Except(copies));
            present.Exists(node => node.Role == Role.Leader).ShouldBe(mayElect);
            if (present.Find(node => node.Role == Role.Leader) is { } winner)
            {
                IsMajority(present.Where(node => Rank(node).CompareTo(Rank(winner)) <= 0)).ShouldBeTrue();
                foreach (var node in present) node.LogTerms.ShouldBe(winner.LogTerms);
            }

            absent.ForEach(node => cluster.Reconnect(node));
            cluster.RunUntil(() => cluster.Nodes.All(node => node.CommitIndex > 0 && !node.Core.IsCopy));

            long[] DrawPart() => [.. histories[random.Next(histories.Count)].Take(1 + random.Next(8))];

            bool IsMajority(IEnumerable<CoreNode> nodes) => 2 * nodes.Count() > logs.Count;

            (long Term, int Length) Rank(CoreNode node)
            {
                var log = logs[cluster.Nodes.ToList().IndexOf(node)];
                return (log[^1], log.Length);
            }
        }
    }

    /// <summary>
    /// The leader of term 1 has changed the voters, and each member has restarted with a prefix of its log. The leader of term 2 may have
    /// missed the last configuration, and sent its own first entry to some members.
    /// </summary>
    [Theory]
    [Trait("Kind", "search")]
    [InlineData(1)]
    public void A_quorum_finds_a_leader_wherever_a_membership_change_was_interrupted(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 300;)
        {
            var history = DrawConfigurations(random);
            var lengths = Enumerable.Range(0, NodeCount).Select(_ => Math.Max(1, history.Count - random.Next(3))).ToArray();
            var isUp = lengths.Select(_ => random.Next(4) > 0).ToArray();
            var committed = history.Count - 1;
            var isPossible = Enumerable.Range(1, committed).All(index => IsQuorum(index, at => lengths[at] >= index));
            if (!isPossible || !IsQuorum(committed, at => isUp[at]) || !IsQuorum(committed + 1, at => isUp[at])) continue;
            round++;

            var hasSecondLeader = IsQuorum(committed, at => lengths[at] <= committed);
            var cluster = CoreCluster.From(NodeCount, number =>
            {
                List<Entry> log = [.. history.Take(lengths[number - 1]).Select((members, at) => CreateConfigEntry(at + 1, 1, members))];
                if (hasSecondLeader && log.Count == committed && random.Next(3) == 0) log.Add(Logs.CreateEntry(committed + 1, 2));
                return CoreCluster.Founded(3, term: 2) with { Entries = [.. log] };
            });
            for (var at = 0; at < NodeCount; at++) cluster.Nodes[at].IsUp = isUp[at];
            cluster.RunUntil(() => cluster.Nodes.Any(node =>
                node.Role == Role.Leader && node.Core.Membership.IsVoter(node.Id) && node.CommitIndex == node.Core.Log.LastIndex));

            bool IsQuorum(int index, Func<int, bool> includes) => history[index - 1].IsQuorum(id => includes((int)id.Value - 1));
        }
    }

    /// <summary>Returns the configurations of up to three changes. The last change may end at its joint configuration.</summary>
    private static List<Membership> DrawConfigurations(Random random)
    {
        int[] voters = [1, 2, 3];
        var learners = new List<int> { 4, 5 };
        List<Membership> history = [WithLearners(Joint([], voters))];
        for (var changes = random.Next(1, 4); changes > 0; changes--)
        {
            int[] next = [.. voters.Concat(learners).Where(number => random.Next(4) > 0).DefaultIfEmpty(voters[0])];
            learners.RemoveAll(next.Contains);
            history.AddRange(WithLearners(Joint(voters, next)), WithLearners(Joint([], next)));
            voters = next;
        }

        return history[..^random.Next(2)];

        Membership WithLearners(Membership members) =>
            members.With(learners.Select(number => new ClusterMember(CoreCluster.Id(number), CoreCluster.GetIncarnation(number))));
    }
}
