using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;

namespace ActorQuorum.Core.Tests.Voting;

/// <summary>Node names, and conflicts between them.</summary>
public sealed class NameRowTests
{
    private readonly VotingCoreCluster _cluster = new();

    [Fact]
    [Trait("Row", "QC-10")]
    public void A_node_with_a_duplicate_name_is_refused_and_told_why()
    {
        _cluster.StartMany(2);
        _cluster.RunUntil(() => _cluster.AgreesOn("A", 2), 5, "two agree");
        _cluster.Start("B", 9000, "10.0.0.99");
        _cluster.RunUntil(() => !_cluster["B"].IsRunning, 2, "the second B stops");
        _cluster["B"].Stop!.Reason.ShouldBe(VotingStopReason.NameTaken);
        _cluster["B"].Stop!.Text.ShouldContain("Give this node another name");
        _cluster.Running.Count().ShouldBe(2);
    }

    [Fact]
    [Trait("Row", "QC-10")]
    public void Only_one_of_two_nodes_that_start_together_with_the_same_name_remains()
    {
        _cluster.Start("A", 9000, "10.0.0.1");
        _cluster.RunFor(0.01);
        _cluster.Start("A", 9000, "10.0.0.2");
        _cluster.RunFor(4);
        _cluster.Running.Single().Self.Host.ShouldBe("10.0.0.1");
        _cluster.Masters.Length.ShouldBe(1);
    }

    [Theory]
    [Trait("Row", "QC-10")]
    [InlineData("Ünïcode")]
    [InlineData("ノード一")]
    [InlineData("узел")]
    public void Names_can_be_long_and_in_any_script(string name)
    {
        var longest = string.Concat(Enumerable.Repeat(name, VotingOptions.MaxNameLength))[..VotingOptions.MaxNameLength];
        _cluster.Start(longest);
        _cluster.RunFor(0.01);
        _cluster.Start(name);
        _cluster.RunUntil(() => _cluster.AgreesOn(longest, 2), 5, "both agree");
        Should.Throw<ArgumentException>(() => _cluster.Start(longest + "x")).Message.ShouldContain("301 characters");
    }
}
