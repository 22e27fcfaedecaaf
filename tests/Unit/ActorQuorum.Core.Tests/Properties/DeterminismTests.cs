using System.Text;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Properties;

public sealed class DeterminismTests
{
    [Fact]
    public void The_same_inputs_give_the_same_effects()
    {
        for (var seed = 0; seed < 5; seed++)
        {
            var first = Transcript(seed, members: 5);
            first.Length.ShouldBeGreaterThan(5000);
            Transcript(seed, members: 5).ShouldBe(first);
        }
    }

    [Fact]
    public void Different_seeds_give_different_deadlines()
    {
        var waits = Enumerable.Range(0, 20).Select(seed =>
        {
            var node = CoreCluster.Of(3, o => o with { Seed = (ulong)seed })[1];
            var start = node.Cluster.Now;
            node.Cluster.AdvanceToDeadline(node);
            return node.Cluster.Now - start;
        });
        waits.Distinct().Count().ShouldBeGreaterThan(5);
    }

    [Fact]
    public void The_generator_returns_the_documented_sequence()
    {
        // The reference values of SplitMix64 for the seed 1234567.
        var random = new SplitMix64(1234567);
        new[] { random.Next(), random.Next(), random.Next() }.ShouldBe(
            [6457827717110365317ul, 3203168211198807973ul, 9817491932198370423ul]);
    }

    [Fact]
    public void Random_times_are_within_their_limits()
    {
        var random = new SplitMix64(5);
        for (var i = 0; i < 1000; i++)
            random.Between(TimeSpan.FromMilliseconds(3), TimeSpan.FromMilliseconds(6)).ShouldBeInRange(
                TimeSpan.FromMilliseconds(3), TimeSpan.FromMilliseconds(6) - TimeSpan.FromTicks(1));
        random.Below(1).ShouldBe(0);
        random.Below(0).ShouldBe(0);
    }

    private static string Transcript(int seed, int members)
    {
        var cluster = CoreCluster.Fresh(members);
        var schedule = new Schedule(cluster);
        var text = new StringBuilder();
        var checkInvariants = cluster.OnSent;
        cluster.OnSent = (node, message) =>
        {
            checkInvariants?.Invoke(node, message);
            text.AppendLine(message switch
            {
                AppendEntries append => $"{append with { Entries = [] }} {Logs.Text(append.Entries)}",
                Introduction introduction => $"{introduction with { View = [] }} {string.Join(',', introduction.View)}",
                _ => message.ToString(),
            });
        };
        cluster.OnApplied = (node, entry) => text.Append(node.Id).Append(" applies ").AppendLine(Logs.Text([entry]));
        var random = new SplitMix64((ulong)seed);
        schedule.Run(Enumerable.Range(0, 1500).Select(_ => (int)random.Below(2_000_000_000)));
        foreach (var node in cluster.Nodes)
        foreach (var change in node.RoleChanges)
            text.Append(node.Id).Append(' ').AppendLine((change with { Votes = [] }).ToString());
        return text.ToString();
    }
}
