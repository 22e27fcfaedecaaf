namespace ActorQuorum.Tests.Node;

[Trait("Row", "CO-3")]
public sealed class MemberTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task Two_members_can_be_attached_in_one_change_and_detached_again()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, electionTimeout: Leadership.SteadyTimeout);
        cluster["n2"].Members.Select(member => member.Name).ShouldBe(["n1", "n2", "n3"], "the members are sorted by name");
        var contact = cluster["n1"];
        await contact.Store.PutAsync("before", "1").InTime();

        var members = await contact.AttachAsync([new("n4", "n4:1", "n4:2"), new("n5", "n5:1", "n5:2")]).InTime();

        members.Select(member => (member.Name, member.IsLearner))
            .ShouldBe([("n1", false), ("n2", false), ("n3", false), ("n4", true), ("n5", true)]);
        foreach (var name in new[] { "n4", "n5" }) await cluster.JoinAsync(name, contact, members);
        await Eventually.ShouldBeAsync(
            () => cluster.Nodes.All(node => node.Members.Count == 5 && node.Members.All(member => !member.IsLearner)),
            "all members are voters");
        (await cluster["n5"].Store.GetAsync("before").InTime())!.Value.ToString().ShouldBe("1");

        var leader = await cluster.LeaderAsync();
        MemberId[] detached = [.. cluster.Nodes.Where(node => node != leader).Take(2).Select(node => node.Status.Self.Id)];
        (await Retry.WhileAsync(() => leader.DetachAsync(detached), QuorumError.ChangeInProgress)).Count.ShouldBe(3);
        await leader.Store.PutAsync("after", "2").InTime();
    }

    [Fact]
    public async Task A_learner_follows_without_a_vote_until_it_is_promoted()
    {
        await using var cluster = await InMemoryCluster.StartAsync(1);
        var founder = cluster["n1"];
        await founder.Store.PutAsync("k", "v").InTime();
        var members = await founder.AttachLearnersAsync([new("n4", "n4:1")]).InTime();
        var learner = members.Single(member => member.Name == "n4");
        learner.IsLearner.ShouldBeTrue();
        (await Should.ThrowAsync<QuorumException>(() => founder.PromoteAsync([learner.Id]))).Error.ShouldBe(QuorumError.LearnerBehind);

        var joined = await cluster.JoinAsync("n4", founder, members);
        await Eventually.ShouldBeAsync(
            () => joined.Status.AppliedIndex >= founder.Status.AppliedIndex && joined.Leader is not null,
            "the learner has caught up");
        (await joined.Store.GetAsync("k", Consistency.Serializable).InTime())!.Value.ToString().ShouldBe("v");
        founder.Members.Single(member => member.Name == "n4").IsLearner.ShouldBeTrue();

        // Binding the new member's incarnation is also a membership change, and it may still be in progress.
        await Retry.WhileAsync(() => joined.PromoteAsync([learner.Id]), QuorumError.LearnerBehind, QuorumError.ChangeInProgress);
        founder.Members.ShouldAllBe(member => !member.IsLearner);
        (await Should.ThrowAsync<QuorumException>(() => founder.PromoteAsync([learner.Id]).InTime()))
            .Error.ShouldBe(QuorumError.NotALearner);
    }

    [Fact]
    [Trait("Row", "CO-6")]
    public async Task An_invalid_membership_change_is_refused()
    {
        await using var cluster = await InMemoryCluster.StartAsync(1);
        var founder = cluster["n1"];
        await cluster.LeaderAsync();
        await founder.AttachLearnersAsync([new("n4", "n4:1")]).InTime();
        var before = founder.Members;

        await ShouldBeRefusedAsync(QuorumError.AlreadyAMember, () => founder.AttachAsync([new("n4", "elsewhere:1")]));
        await ShouldBeRefusedAsync(QuorumError.AlreadyAMember, () => founder.AttachAsync([new("n5", "n4:1")]));
        await ShouldBeRefusedAsync(QuorumError.AlreadyAMember, () => founder.AttachAsync([new("n5", "n5:1"), new("n6", "n5:1")]));
        await ShouldBeRefusedAsync(QuorumError.NoSuchMember, () => founder.DetachAsync([new MemberId(5)]));
        await ShouldBeRefusedAsync(QuorumError.NoSuchMember, () => founder.DetachAsync([]));
        await ShouldBeRefusedAsync(QuorumError.NoSuchMember, () => founder.PromoteAsync([new MemberId(5)]));
        await ShouldBeRefusedAsync(QuorumError.TooFewVoters, () => founder.DetachAsync([founder.Status.Self.Id]));
        foreach (var count in new[] { 63, 70 })
            await ShouldBeRefusedAsync(
                QuorumError.TooManyMembers,
                () => founder.AttachLearnersAsync([.. Enumerable.Range(10, count).Select(i => new MemberContact($"n{i}", $"n{i}:1"))]));
        var tooLong = $"n5:{new string('0', 255)}1";
        await ShouldBeRefusedAsync(QuorumError.Refused, () => founder.AttachAsync([new("n5", tooLong)]));
        await ShouldBeRefusedAsync(QuorumError.Refused, () => founder.UpdateAsync(founder.Status.Self.Id, new("", "", tooLong)));
        await ShouldBeRefusedAsync(
            QuorumError.NoSuchMember, () => founder.DetachAsync([.. Enumerable.Range(10, 70).Select(i => new MemberId((ulong)i))]));
        foreach (var bad in new MemberContact[] { new("no name", "a:1"), new("n5", "nowhere"), new("n5", ""), new("n5", "a:1", "b:0") })
            await Should.ThrowAsync<ArgumentException>(() => founder.AttachAsync([bad]));
        await Should.ThrowAsync<ArgumentException>(() => founder.AttachAsync([new("n5", "0.0.0.0:1")]));
        await Should.ThrowAsync<ArgumentException>(() => founder.UpdateAsync(founder.Status.Self.Id, new("", "[::]:1")));
        foreach (var timeout in new[] { TimeSpan.FromSeconds(-1), TimeSpan.FromDays(400) })
            await Should.ThrowAsync<ArgumentOutOfRangeException>(() => founder.AttachAsync([new("n5", "n5:1")], timeout).InTime());

        founder.Members.ShouldBe(before);
        await founder.Store.PutAsync("after", "1").InTime();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_member_can_change_its_address_but_cannot_take_the_name_of_another()
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, electionTimeout: TimeSpan.FromSeconds(2));
        var id = cluster["n3"].Status.Self.Id;
        await ShouldBeRefusedAsync(QuorumError.AlreadyAMember, () => cluster["n1"].UpdateAsync(id, new("n2", "")));
        var members = await cluster["n1"].UpdateAsync(id, new("", "", "elsewhere:2")).InTime();
        members.Single(member => member.Id == id).ShouldBe(new MemberInfo(id, "n3", "n3:1", "elsewhere:2"));
    }

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_follower_that_missed_a_removal_can_reuse_the_name(bool renames)
    {
        await using var cluster = await InMemoryCluster.StartAsync(3, electionTimeout: Leadership.SteadyTimeout);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Nodes.First(node => node != leader);
        var members = await Retry.WhileAsync(() => leader.AttachLearnersAsync([new("n4", "n4:1")]), QuorumError.ChangeInProgress);
        await Eventually.ShouldBeAsync(() => follower.Members.Count == 4, "the follower lists n4");
        cluster.Network.Cut(leader, follower);
        await leader.DetachAsync([members.Single(member => member.Name == "n4").Id]).InTime();

        var change = renames
            ? follower.UpdateAsync(follower.Status.Self.Id, new("n4", ""))
            : follower.AttachLearnersAsync([new("n4", "n4:3")]);
        cluster.Network.Heal(leader, follower);

        (await change.InTime()).ShouldContain(member => member.Name == "n4");
    }

    private static async Task ShouldBeRefusedAsync(QuorumError error, Func<Task> change) =>
        (await Should.ThrowAsync<QuorumException>(() => change().InTime())).Error.ShouldBe(error);
}
