using System.Text.Json;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Membership;

/// <summary>A cluster of processes whose members change while it is used.</summary>
[Trait("Row", "CO-3")]
public sealed class MembershipTests
{
    [Fact]
    [Trait("Row", "RN-6")]
    public async Task Three_nodes_become_five_and_work_without_two_of_the_founders()
    {
        await using var cluster = new RealCluster(3, RealCluster.SteadyLeader);
        var founder = await FoundAsync(cluster);
        RealNode[] newcomers = [cluster.CreateNewcomer(), cluster.CreateNewcomer()];

        var added = await founder.ChangeMembersAsync("add", newcomers[0].MemberArgument, newcomers[1].MemberArgument);
        added.Output.Split('\n').Length.ShouldBe(2);
        added.Output.ShouldContain(" added to cluster ");
        (await ListVotersAsync(founder)).ShouldBe(["n1", "n2", "n3"]);

        foreach (var newcomer in newcomers) newcomer.Start("--join", founder.ClientAddress);
        await founder.WaitForVotersAsync(5);
        await cluster.Nodes[1].KillAsync();
        await cluster.Nodes[2].KillAsync();
        await cluster.LeaderAsync();
        await newcomers[0].WriteAsync("after", "2");
        foreach (var newcomer in newcomers) (await newcomer.GetAsync("founded")).ShouldBe("yes");
    }

    [Fact]
    [Trait("Row", "CO-6")]
    [Trait("Length", "long")]
    public async Task A_leader_is_removed_and_returns_with_its_data_and_a_member_changes_its_address()
    {
        await using var cluster = new RealCluster(3, RealCluster.SteadyLeader);
        await FoundAsync(cluster);
        var removed = await cluster.LeaderAsync();
        RealNode[] others = [.. cluster.Nodes.Where(node => node != removed)];
        var other = others[0];

        await other.ChangeMembersAsync("remove", removed.Name);

        await WaitForMembersAsync(other, 2);
        await other.PutAsync("after", "1");
        await removed.Process!.WaitForOutputAsync("was removed from the cluster.");
        await Poll.UntilAsync(
            "the node knows that it was removed",
            async () => await CliProcess.RunAsync("put", "alone", "1", "--endpoints", removed.ClientAddress, "--timeout", "1s")
                is { ExitCode: 3 } refused && refused.HasPrinted("this node is not part of a cluster"),
            cluster.Describe);

        // Clients skip the removed member. A member that never starts delays no write, and can be removed.
        var (endpoints, absent) = ($"{removed.ClientAddress},{other.ClientAddress}", cluster.CreateNewcomer());
        await CliProcess.SucceedAsync("put", "next", "1", "--endpoints", endpoints);
        await MemberChange.RunAsync(() => CliProcess.Start("member", "add", absent.MemberArgument, "--endpoints", endpoints));
        await removed.KillAsync();
        await other.PutAsync("meanwhile", "1");
        await other.ChangeMembersAsync("remove", absent.Name);
        await WaitForMembersAsync(other, 2);

        await other.ChangeMembersAsync("add", removed.MemberArgument);
        removed.Start();
        await other.WaitForVotersAsync(3);
        (await removed.ReadAsync("meanwhile")).ShouldBe("1");

        var leader = await cluster.LeaderAsync();
        var moved = others.First(node => node != leader);
        await moved.KillAsync();
        await leader.ChangeMembersAsync("update", moved.Name, "--peer", absent.PeerAddress, "--client", absent.ClientAddress);
        await File.AppendAllTextAsync(
            moved.ConfigFile,
            $"actorquorum.cluster.members.{moved.Name} {{ peer = \"{absent.PeerAddress}\", client = \"{absent.ClientAddress}\" }}\n");
        await moved.Start().WaitForOutputAsync($"{moved.Name} follows");
    }

    [Fact]
    [Trait("Row", "RN-6")]
    [Trait("Length", "long")]
    public async Task A_learner_has_no_vote_until_it_is_promoted_and_then_restarts_without_join()
    {
        await using var cluster = new RealCluster(1, RealCluster.SteadyLeader);
        var (founder, newcomer) = (await FoundAsync(cluster), cluster.CreateNewcomer());
        await founder.ChangeMembersAsync("add", newcomer.MemberArgument, "--learner");
        await ShouldRefuseInvalidChangesAsync(founder, newcomer);

        await newcomer.Start("--join", founder.ClientAddress).WaitForOutputAsync("n2 follows n1");
        await newcomer.WaitForValueAsync("founded", "yes");
        (await ListVotersAsync(founder)).ShouldBe(["n1"]);
        await founder.ChangeMembersAsync("promote", "n2");
        (await ListVotersAsync(founder)).ShouldBe(["n1", "n2"]);

        // A supervisor can use --join at each start, even if the endpoint is down. A read needs both members.
        string[][] restarts = [[], ["--join", founder.ClientAddress], ["--join", newcomer.ClientAddress]];
        foreach (var options in restarts)
        {
            await newcomer.KillAsync();
            newcomer.Start(options);
            (await newcomer.ReadAsync("founded")).ShouldBe("yes");
        }
    }

    [SkippableFact]
    [Trait("Length", "medium")]
    public async Task Etcdctl_changes_members_too()
    {
        Skip.If(CliProcess.Find("etcdctl") is null, "etcdctl (Debian: etcd-client) is not installed.");
        await using var cluster = new RealCluster(1, RealCluster.SteadyLeader);
        var (founder, newcomer) = (await FoundAsync(cluster), cluster.CreateNewcomer());
        var peerUrls = $"--peer-urls=http://{newcomer.PeerAddress}";
        (await ChangeAsync("add", "n2", peerUrls, "--learner")).Output.ShouldMatch("^Member +[0-9a-f]+ added to cluster ");
        var line = (await ListAsync()).Split('\n').Single(text => text.Contains("unstarted", StringComparison.Ordinal));
        line.ShouldEndWith($", unstarted, , http://{newcomer.PeerAddress}, , true");
        var id = line.Split(',')[0];
        await ShouldFailAsync(Start("promote", id), 1, "can only promote a learner member which is in sync with leader");
        await ShouldFailAsync(Start("add", "n2", peerUrls), 1, "etcdserver: Peer URLs already exists");

        newcomer.Start("--join", founder.ClientAddress);
        var started = $"{id}, started, n2, http://{newcomer.PeerAddress}, http://{newcomer.ClientAddress}";
        await Poll.UntilAsync(
            "n2 has published its name",
            async () => (await ListAsync()).Contains($"{started}, true", StringComparison.Ordinal), cluster.Describe);
        await ChangeAsync("promote", id);
        (await ListAsync()).ShouldContain($"{started}, false");

        await ShouldFailAsync(Start("remove", "1234"), 1, "etcdserver: member not found");
        (await ChangeAsync("remove", id)).Output.ShouldMatch("^Member +[0-9a-f]+ removed from cluster ");
        (await ListAsync()).Split('\n').Length.ShouldBe(1);
        await founder.PutAsync("after", "1");

        CliProcess Start(params string[] words) =>
            CliProcess.StartProgram("etcdctl", [$"--endpoints={founder.ClientAddress}", "member", .. words]);

        Task<CliProcess> ChangeAsync(params string[] words) => MemberChange.RunAsync(() => Start(words));

        async Task<string> ListAsync() => (await Start("list").ShouldSucceedAsync()).Output;
    }

    /// <summary>The errors are those of etcd. <paramref name="learner"/> was added, but has not started.</summary>
    private static async Task ShouldRefuseInvalidChangesAsync(RealNode founder, RealNode learner)
    {
        const string Exists = "etcdserver: Peer URLs already exists";
        var before = (await founder.ListMembersAsync()).Members;

        await ShouldFailAsync(Start("add", learner.MemberArgument), 1, Exists);
        await ShouldFailAsync(Start("add", $"other={learner.PeerAddress}"), 1, Exists);
        await ShouldFailAsync(Start("add", "n2=127.0.0.1:1"), 1, Exists);
        await ShouldFailAsync(Start("update", "n2", "--peer", founder.PeerAddress), 1, Exists);
        await ShouldFailAsync(Start("remove", "n9"), 1, "there is no member 'n9'; the members are n1, n2.");
        await ShouldFailAsync(Start("remove", "n1"), 1, "etcdserver: re-configuration failed due to not enough started members");
        await ShouldFailAsync(Start("promote", "n1"), 1, "etcdserver: can only promote a learner member");
        await ShouldFailAsync(Start("promote", "n2"), 1, "etcdserver: can only promote a learner member which is in sync with leader");
        await ShouldFailAsync(Start("add", "n4"), 2, "aq: ");
        await ShouldFailAsync(Start("add", "n4=nowhere"), 2, "aq: ");
        await ShouldFailAsync(Start("update", "n2"), 2, "aq: ");

        (await founder.ListMembersAsync()).Members.Select(member => member.Name).ShouldBe(before.Select(member => member.Name));

        CliProcess Start(params string[] words) => CliProcess.Start(["member", .. words, "--endpoints", founder.ClientAddress]);
    }

    private static async Task ShouldFailAsync(CliProcess process, int exitCode, string error)
    {
        (await CliProcess.RunAsync(process)).ExitCode.ShouldBe(exitCode, process.ToString());
        process.Errors.ShouldContain(error);
    }

    private static async Task<RealNode> FoundAsync(RealCluster cluster)
    {
        await cluster.StartAsync();
        await cluster.Nodes[0].PutAsync("founded", "yes");
        return cluster.Nodes[0];
    }

    /// <summary>Polls, because a node may apply a change slightly later than the leader.</summary>
    private static Task WaitForMembersAsync(RealNode node, int count) => Poll.UntilAsync(
        $"{node.Name} lists {count} members", async () => (await node.ListMembersAsync()).Members.Count == count, node.Process!.ToString);

    private static async Task<string[]> ListVotersAsync(RealNode node)
    {
        var list = await CliProcess.SucceedAsync("member", "list", "-o", "json", "--endpoints", node.ClientAddress);
        using var json = JsonDocument.Parse(list.Output);
        var voters = json.RootElement.EnumerateArray().Where(member => member.GetProperty("voter").GetBoolean());
        return [.. voters.Select(member => member.GetProperty("name").GetString()!)];
    }
}
