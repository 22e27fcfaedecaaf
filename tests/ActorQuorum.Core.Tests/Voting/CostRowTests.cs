using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>Row QC-13 of the reference systems: the cost of an idle node. Also covers limits on members and settings.</summary>
public sealed class CostRowTests
{
    private readonly VotingCoreCluster _cluster = new();

    [Fact]
    [Trait("Row", "QC-13")]
    public void An_idle_node_sends_one_message_per_peer_per_heartbeat()
    {
        _cluster.StartMany(4);
        _cluster.RunUntil(() => Agree("A", 4), 5, "four agree");
        _cluster.RunFor(1);
        var before = _cluster.Running.Sum(node => node.Core.LastSentSequence);
        _cluster.RunFor(10);
        (_cluster.Running.Sum(node => node.Core.LastSentSequence) - before).ShouldBeInRange(540, 690);
    }

    [Fact]
    public void Too_many_members_are_refused()
    {
        for (var i = 0; i < 3; i++) _cluster.Start($"n{i}", configure: options => options with { MaxMembers = 3 });
        _cluster.RunUntil(() => _cluster.Running.All(node => node.Master is not null), 5, "three agree");
        _cluster.Start("n3", configure: options => options with { MaxMembers = 3 });
        _cluster.RunFor(3);
        _cluster["n0"].Events.ShouldContain(e => e is MemberRefused && ((MemberRefused)e).Why == RefusalReason.Full);
        _cluster["n0"].Core.Roster.Members.Length.ShouldBe(3);
    }

    [Fact]
    public void Settings_that_allow_two_simultaneous_masters_are_refused()
    {
        var options = new VotingOptions { Self = Member("A", "x", 1) };
        options.DriftBound.ShouldBe(0.23, 0.01);
        Should.Throw<ArgumentException>(() => (options with { LostAfter = TimeSpan.FromMilliseconds(550) }).Validate())
            .Message.ShouldContain("two masters could act at the same time");
        Should.Throw<ArgumentException>(() => (options with { Heartbeat = TimeSpan.FromMilliseconds(300) }).Validate());
    }

    private static VotingMember Member(string name, string host, int port) => new(new MemberId((ulong)port), name, host, port, 1000);

    private bool Agree(string master, int members) =>
        _cluster.Running.Count() == members && _cluster[master].IsActing && _cluster.Masters.Length == 1
        && _cluster.Running.All(node => node.Master == master && !node.Core.Roster.IsChanging && node.Core.Roster.Members.Length == members
            && node.Core.Roster.Contains(node.Self.Id));
}
