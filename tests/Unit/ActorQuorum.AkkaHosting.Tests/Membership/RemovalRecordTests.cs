using ActorQuorum.AkkaHosting.Membership;
using ActorQuorum.AkkaHosting.Tests.Harness;

namespace ActorQuorum.AkkaHosting.Tests.Membership;

public sealed class RemovalRecordTests
{
    private const string Key = "removed";

    [Fact]
    public async Task Only_one_of_several_members_that_remove_each_other_succeeds()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var store = (await quorum.LeaderAsync()).Store;
        string[] members = ["a:1#1", "b:1#2", "c:1#3"];

        var results = await Task.WhenAll(members.Select(self =>
            new RemovalRecord(store, Key, self).TryAddAsync([.. members.Except([self])], default))).InTime();

        results.Count(isWinner => isWinner).ShouldBe(1);
    }

    [Fact]
    public async Task A_member_without_permission_for_the_record_survives_and_is_warned()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var node = new ReadOnlyNode(await quorum.LeaderAsync(), QuorumError.Refused, "etcdserver: permission denied");
        var warnings = 0;

        (await new RemovalRecord(new(node), Key, "a") { OnDenied = () => warnings++ }.TryAddAsync(["b"], default)).ShouldBeTrue();

        warnings.ShouldBe(1);
    }

    [Fact]
    public async Task The_record_has_a_size_limit_and_still_refuses_a_member_that_it_has_dropped()
    {
        await using var quorum = await InMemoryCluster.StartAsync(1);
        var store = (await quorum.LeaderAsync()).Store;
        var (survivor, paused) = (new RemovalRecord(store, Key, "survivor"), new RemovalRecord(store, Key, "paused"));
        (await paused.TryAddAsync([], default)).ShouldBeTrue();

        (await survivor.TryAddAsync(["paused"], default)).ShouldBeTrue();
        for (var i = 0; i < RemovedMembers.MaxMembers; i++) (await survivor.TryAddAsync([$"a#{i}", $"b#{i}"], default)).ShouldBeTrue();

        var stored = (await store.GetAsync(Key))!.Value.ToString();
        stored.ShouldNotContain("paused");
        stored.Count(character => character == '#').ShouldBe(RemovedMembers.MaxMembers);
        (await paused.TryAddAsync(["survivor"], default)).ShouldBeFalse();
        (await survivor.TryAddAsync([], default)).ShouldBeTrue();
        (await new RemovalRecord(store, Key, "newcomer").TryAddAsync([], default)).ShouldBeTrue();
    }
}
