using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Values;

/// <summary>A command needs a damaged value that no other member can supply.</summary>
public sealed class LostValueTests
{
    [Fact]
    public async Task A_member_that_cannot_replay_its_log_installs_a_snapshot()
    {
        await using var cluster = new UncachedCluster(3);
        await cluster.StartAllAsync(options => options.Name == "n3" ? options with { Snapshot = new() { Entries = 1 } } : options);
        var value = await cluster.PutAsync("a");
        await cluster.SnapshotAsync("n3");
        await cluster.StopAsync("n3");

        // The comparison is in the log of n3, but not in its snapshot.
        await cluster.StartAsync("n3");
        await cluster["n1"].Store.CommitAsync(new StoreTransaction().WhenValue("a", value).Put("a", "swapped")).InTime();
        (await cluster.GetAsync("n3", "a")).ShouldBe("swapped");
        await cluster.StopAsync("n3");

        var revision = await cluster["n1"].Store.PutAsync("b", "later").InTime();
        (await cluster["n1"].ProposeAsync(StringCommands.Compact(revision)).InTime()).Error.ShouldBeNull();
        foreach (var name in new[] { "n1", "n2" }) await cluster.GetAsync(name, "b");
        cluster.Damage("n3", value);

        await cluster.StartAsync("n3");
        (await cluster.GetAsync("n3", "a"), await cluster.GetAsync("n3", "b")).ShouldBe(("swapped", "later"));
        cluster.Loggers.Has("n3 is installing a snapshot").ShouldBeTrue();
        cluster["n3"].Status.CanVote.ShouldBeTrue();
    }

    [FactThat(Needs.UnprotectedFiles)]
    public async Task A_sole_member_reports_the_loss_and_continues_after_an_overwrite()
    {
        await using var cluster = new UncachedCluster(1);
        await cluster.StartAllAsync();
        var (node, value) = (cluster["n1"], await cluster.PutAsync("a"));
        cluster.Damage("n1", value);

        var read = await node.QueryAsync(StringCommands.Get("a"), Consistency.Linearizable).InTime();
        var write = await node.ProposeAsync(StringCommands.CompareAndSet("a", value, "swapped")).InTime();
        new[] { read, write }.ShouldAllBe(result => result == Rejection.ValueLost.At(2));
        cluster.Loggers.Has("No member has supplied an intact copy of the corrupt value of key a, revision 2").ShouldBeTrue();

        // Without a snapshot, replaying the log would restore the value, and then apply the write that was refused.
        cluster.HasSnapshot("n1", node.Status.AppliedIndex).ShouldBeTrue();
        await cluster.StopAsync("n1");
        node = await cluster.StartAsync("n1");
        (await node.Store.PutAsync("a", "new").InTime()).ShouldBe(3);
        (await cluster.GetAsync("n1", "a")).ShouldBe("new");
    }
}
