using ActorQuorum.Commands;
using ActorQuorum.Node;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.Tests.StateMachine.Auth;
using ActorQuorum.Tests.Values;
using Google.Protobuf;

namespace ActorQuorum.Tests.RetainedLog;

/// <summary>Embedded nodes that keep almost none of their log in memory.</summary>
public sealed class RetainedLogTests
{
    [SkippableTheory]
    [Trait("Length", "medium")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_follower_catches_up_from_the_disk_and_needs_a_snapshot_only_after_damage(bool isDamaged)
    {
        Skip.If(isDamaged && OperatingSystem.IsWindows(), "Windows protects the files that a node has open.");
        await using var cluster = new UncachedCluster(3);
        await cluster.StartAllAsync();
        await Eventually.ShouldBeAsync(() => cluster.Nodes.All(node => node.Status.CanVote), "all members can vote");
        await cluster.StopAsync("n3");
        List<string> values = [];
        for (var i = 0; i < 10; i++) values.Add(await cluster.PutAsync(ValueFixture.Key(i)));
        foreach (var name in isDamaged ? new[] { "n1", "n2" } : []) cluster.Damage(name, values[3], "log");

        await cluster.StartAsync("n3");
        for (var i = 0; i < 10; i++) (await cluster.GetAsync("n3", ValueFixture.Key(i))).ShouldBe(values[i]);
        (cluster.Loggers.Has("cannot read entry"), cluster.Loggers.Has("n3 is installing a snapshot")).ShouldBe((isDamaged, isDamaged));
    }

    [Fact]
    public async Task Authentication_is_enforced_before_its_unloaded_command_is_replayed()
    {
        await using var cluster = new UncachedCluster(2);
        await cluster.StartAllAsync(options => options with { Snapshot = options.Snapshot with { IgnoresUsers = true } });
        await cluster.PutAsync("a");
        var leader = await cluster.LeaderAsync();
        foreach (var line in new[] { "user add root", "user grant root root", "enable" })
        {
            var change = AuthFixture.Parse(line);
            change.Secret = ByteString.CopyFrom(7, 7, 7);
            (await leader.ProposeAsync(Command.Encode(CommandKind.Auth, change, Caller.Process)).InTime()).Error.ShouldBeNull();
        }

        foreach (var name in new[] { "n1", "n2" }) await cluster.StopAsync(name);
        IServedNode alone = await cluster.StartAsync("n1");
        alone.Auth.ShouldBeSameAs(AuthState.Locked);

        await cluster.StartAsync("n2");
        await Eventually.ShouldBeAsync(() => alone.Auth.Users.ContainsKey("root"), "the log is replayed");
        alone.Auth.IsEnabled.ShouldBeTrue();
    }
}
