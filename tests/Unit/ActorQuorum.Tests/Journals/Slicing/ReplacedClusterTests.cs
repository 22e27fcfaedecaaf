using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Journals.Slicing;

/// <summary>An operator accepts a copy while its original is down, and then the original returns.</summary>
[Trait("Kind", "gate")]
public sealed class ReplacedClusterTests : ActorsFixture
{
    [Theory]
    [InlineData("first")]
    [InlineData("b")]
    public async Task A_command_that_names_only_the_new_endpoints_replaces_the_original(string name)
    {
        var id = FakeJournalClusters.FindId(await Rig.AddAsync("b"), name);
        Rig["copy"] = SaveBackup(name);
        Stop(name);

        await AcceptAsync(name, "copy");

        Stop(null);
        (await FailAsync(Rig.Start("b").RecoverAsync(id))).ShouldStartWith($"cluster '{name}' was replaced");
    }

    [Theory]
    [InlineData("first", "b")]
    [InlineData("b", "first")]
    public async Task The_original_is_refused_until_it_is_accepted_again_with_all_its_events(string name, string other)
    {
        var id = FakeJournalClusters.FindId(await Rig.AddAsync("b"), name);
        Rig["copy"] = SaveBackup(name);
        await Rig.Start().WriteAsync(id, 1);

        await ReplaceAsync(name, other);

        (await FailAsync(Rig.Start("b").RecoverAsync(id))).ShouldStartWith($"cluster '{name}' was replaced");
        (await FailAsync(AcceptAsync(other, other, name))).ShouldStartWith($"cluster '{name}' was replaced");
        (await FailAsync(AcceptAsync(name, name, other))).ShouldContain("still serves");
        Stop("copy");
        await AcceptAsync(name, name, other);
        (await Rig.Start("b").RecoverAsync(id)).ShouldBe([1]);
        Rig[name] = Rig["copy"];
        (await FailAsync(Rig.Start("b").RecoverAsync(id))).ShouldStartWith($"cluster '{name}' was replaced");
    }

    [Fact]
    public async Task A_new_program_that_knows_only_the_original_is_refused()
    {
        var id = FakeJournalClusters.FindId(await Rig.AddAsync("b"), "first");
        Rig["copy"] = SaveBackup("first");

        await ReplaceAsync("first", "b");

        (await FailAsync(Rig.Start().WriteAsync(id, 1))).ShouldContain("cluster 'first' was replaced");
    }

    [Fact]
    public void A_program_that_was_idle_during_the_outage_acknowledges_no_event_of_the_original() =>
        new SimulatedCluster(1, seed: 1).Run(async program =>
        {
            await Rig.AddAsync("b");
            var running = Rig.Start();
            await running.WriteAsync(Id, 1);
            Rig["copy"] = SaveBackup("b");
            await ReplaceAsync("b", "first");
            await Task.Delay(TimeSpan.FromSeconds(5), program.Time);

            (await Assert.ThrowsAsync<QuorumException>(() => running.WriteAsync(Id, 2))).Message.ShouldContain("'b' was replaced");

            await running.WriteAsync(Id, 2);
            (await Rig.Start().RecoverAsync(Id)).ShouldBe([1, 2]);
        });

    [Fact]
    public async Task Interrupted_commands_never_make_another_cluster_look_replaced()
    {
        await Rig.AddAsync("b");
        var id = FakeJournalClusters.FindId(await Rig.AddAsync("c"), "c");
        Rig["b"] = SaveBackup("b");
        Exception? error;
        var allowed = 0;
        do
        {
            var left = allowed++;
            Rig.OnRequest = _ => RequireRunning(left-- > 0);
            error = await Record.ExceptionAsync(() => Rig.AcceptAsync("b"));
            Stop(null);
            await Rig.Start().WriteAsync(id, allowed);
            allowed.ShouldBeLessThan(200);
        }
        while (error is not null);

        await Rig.Start().Router.RequireAllAsync(default);
    }

    private static void RequireRunning(bool isRunning)
    {
        if (!isRunning) throw new QuorumException(QuorumError.Stopped, "it is down");
    }

    private void Stop(string? only) => Rig.OnRequest = endpoint => RequireRunning(endpoint != only);

    private async Task ReplaceAsync(string name, string other)
    {
        Stop(name);
        await AcceptAsync(name, "copy", other);
        Stop(null);
    }

    private async Task AcceptAsync(string name, string endpoint, string? alsoNamed = null)
    {
        Dictionary<string, QuorumStore> named = new() { [name] = Rig.Open(endpoint) };
        if (alsoNamed is not null) named[alsoNamed] = Rig.Open(alsoNamed);
        var links = new ClusterConnections(named, cluster => Rig.Open(cluster.Endpoints));
        await new JournalGrowth(new(links, Keys[0]) { AcceptsAnyMap = true }).AcceptAsync(name, endpoint, default);
    }
}
