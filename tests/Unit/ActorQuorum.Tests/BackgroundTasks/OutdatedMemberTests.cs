using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;
using ActorQuorum.Tests.Actors.Routing;

namespace ActorQuorum.Tests.BackgroundTasks;

/// <summary>A member that is too old still has a connection, although all its messages are rejected.</summary>
public sealed class OutdatedMemberTests
{
    private readonly NodeFixture _node = new(level: FeatureLevel.Previous - 1) { Peers = { Level = FeatureLevel.Previous - 1 } };

    [Fact]
    public void It_does_not_keep_the_leader_from_raising_old_data()
    {
        _node.Turn(NodeFixture.Self);

        var raise = _node.TakeProposals().ShouldHaveSingleItem();
        (raise.Kind, FeatureLevel.Decode(raise.Payload.Span)).ShouldBe((EntryKind.FeatureLevel, FeatureLevel.Previous));
    }

    [Fact]
    public void It_counts_as_unreachable_and_the_remedy_is_to_stop_all_members()
    {
        _node.Advance(TimeSpan.FromSeconds(2));

        _node.Node.Health.Reaches(NodeFixture.Other).ShouldBeFalse();
        _node.Node.Problems.Find(ProblemKind.UpgradeUnfinished)!.Remedy.ShouldStartWith("Stop all members");
    }
}
