using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Properties;

public sealed class MembershipHistoryTests
{
    [Theory]
    [Trait("Kind", "search")]
    [InlineData(1)]
    public void The_history_agrees_with_a_replay_of_the_whole_log(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 200; round++)
        {
            var history = new MembershipHistory(new(CoreCluster.View(3)));
            List<Entry> log = [];
            var compacted = 1;
            for (var step = 0; step < 20; step++)
            {
                var index = random.Next(compacted, log.Count + 1);
                switch (log.Count == 0 ? int.MaxValue : random.Next(7))
                {
                    case 0: history.CompactedTo(compacted = log.Count); break;
                    case 1:
                        history.Restart(Replay(compacted = index));
                        log[index..].ForEach(history.Appended);
                        break;
                    case 2:
                        log = log[..index];
                        history.TruncatedFrom(index + 1);
                        break;
                    default:
                        log.Add(Draw(random, log.Count + 1));
                        history.Appended(log[^1]);
                        break;
                }

                index = Math.Max(index, compacted);
                SnapshotMetadata.TryDecode(Replay(random.Next(log.Count)).Encode(), out _).ShouldBeTrue();
                history.Founders.ShouldBe(Replay(log.Count).Founding);
                history.Latest.Members.ShouldBe(Replay(log.Count).Membership.Members);
                history.CommittedAt(index).Members.ShouldBe(Replay(index).Membership.Members);
                history.CommittedIndexAt(index).ShouldBe(index);
            }

            SnapshotMetadata Replay(int last) => SnapshotMetadata.None.After([.. log[..last]]);
        }
    }

    /// <summary>Some entries found a cluster of one member, as <see cref="ClusterOfOne"/> does.</summary>
    private static Entry Draw(Random random, int index)
    {
        var alone = new ClusterMember(CoreCluster.Id(1), (ulong)index) { IsVoter = true, Session = index };
        var membership = random.Next(4) == 0 ? new Membership([alone]) : new Membership(CoreCluster.View(1 + random.Next(5)));
        return new(index, 1, EntryKind.Configuration, membership.Encode());
    }
}
