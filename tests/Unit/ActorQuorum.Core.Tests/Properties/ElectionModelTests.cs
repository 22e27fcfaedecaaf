using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Properties;

/// <summary>Schedules seldom give the members very different logs. These elections begin with any logs that Raft permits.</summary>
public sealed class ElectionModelTests
{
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
            if (!mayElect || copies.Count == 0) present.Exists(node => node.Role == Role.Leader).ShouldBe(mayElect);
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
}
