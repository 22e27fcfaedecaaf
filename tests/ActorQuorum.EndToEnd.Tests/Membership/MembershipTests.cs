using System.Text.Json;
using ActorQuorum.Client.Calls;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Membership;

/// <summary>A cluster of processes whose members change while it is used.</summary>
[Trait("Row", "CO-3")]
public sealed class MembershipTests : IAsyncLifetime, IAsyncDisposable
{
    private RealCluster? _cluster;

    private RealCluster Cluster => _cluster!;

    public Task InitializeAsync() => Task.CompletedTask;

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null) await _cluster.DisposeAsync();
    }

    [Fact]
    [Trait("Row", "RN-6")]
    public async Task Three_nodes_become_five_and_work_without_two_of_the_founders()
    {
        await StartClusterAsync(3);
        await Cluster.Nodes[0].PutAsync("before", "1");
        RealNode[] newcomers = [Cluster.CreateNewcomer(), Cluster.CreateNewcomer()];

        var added = await MemberAsync(0, ["add", .. newcomers.Select(ToMemberArgument)]);
        added.Output.Split('\n').Length.ShouldBe(2);
        added.Output.ShouldContain(" added to cluster ");
        (await VotersAsync()).ShouldBe(["n1", "n2", "n3"]);

        foreach (var newcomer in newcomers) newcomer.Start("--join", Cluster.Nodes[0].ClientAddress);
        await WaitForVotersAsync("n1", "n2", "n3", "n4", "n5");
        await Cluster.Nodes[1].KillAsync();
        await Cluster.Nodes[2].KillAsync();
        await Cluster.LeaderAsync();
        await newcomers[0].PutAsync("after", "2");
        foreach (var newcomer in newcomers) (await newcomer.GetAsync("before")).ShouldBe("1");
    }

    [Fact]
    [Trait("Row", "RN-6")]
    public async Task A_node_that_joined_can_restart_without_join()
    {
        await StartClusterAsync(1);
        var newcomer = await JoinAsync();
        await newcomer.KillAsync();

        newcomer.Start();
        await WaitForReadAsync(newcomer);
        await newcomer.KillAsync();

        // A supervisor can use --join at each start, even if the endpoint is down.
        newcomer.Start("--join", Cluster.Nodes[0].ClientAddress);
        await WaitForReadAsync(newcomer);
        await newcomer.KillAsync();
        newcomer.Start("--join", newcomer.ClientAddress);
        await WaitForReadAsync(newcomer);
    }

    [Fact]
    public async Task An_added_node_that_never_starts_can_be_removed()
    {
        await StartClusterAsync(3);
        var absent = Cluster.CreateNewcomer();
        await AssertSucceedsAsync(0, "add", ToMemberArgument(absent));

        await Cluster.Nodes[1].PutAsync("meanwhile", "1");
        (await Cluster.Nodes[2].GetAsync("meanwhile")).ShouldBe("1");
        await AssertSucceedsAsync(2, "remove", "n4");
        await WaitForMembersAsync(0, "n1", "n2", "n3");
    }

    [Fact]
    public async Task A_removed_leader_transfers_its_leadership()
    {
        await StartClusterAsync(3);
        var leader = await Cluster.LeaderAsync();
        var other = Cluster.Nodes.First(node => node != leader);

        await AssertSucceedsAsync(Index(other), "remove", leader.Name);

        await WaitForMembersAsync(Index(other), [.. Cluster.Nodes.Where(node => node != leader).Select(node => node.Name)]);
        await other.PutAsync("after", "1");
        await leader.KillAsync();
        await other.PutAsync("without", "2");
    }

    [Fact]
    [Trait("Row", "CO-6")]
    public async Task A_client_skips_a_removed_member()
    {
        await StartClusterAsync(3);
        var leader = await Cluster.LeaderAsync();
        var other = Cluster.Nodes.First(node => node != leader);
        await AssertSucceedsAsync(Index(other), "remove", leader.Name);
        await Eventually.HoldsAsync(
            "the node knows that it was removed",
            async () => await CliProcess.RunAsync(["put", "alone", "1", "--endpoints", leader.ClientAddress, "--timeout", "1s"])
                is { ExitCode: 3 } refused && refused.Errors.Contains("this node is not part of a cluster", StringComparison.Ordinal),
            Cluster.Describe);
        await leader.Process!.WaitForOutputAsync("was removed from the cluster.");

        var endpoints = $"{leader.ClientAddress},{other.ClientAddress}";
        (await CliProcess.RunAsync(["put", "next", "1", "--endpoints", endpoints])).ExitCode.ShouldBe(0);
        (await CliProcess.RunAsync(["member", "add", ToMemberArgument(leader), "--endpoints", endpoints])).ExitCode.ShouldBe(0);
    }

    [Fact]
    public async Task A_removed_member_can_be_added_again_with_its_old_data_directory()
    {
        await StartClusterAsync(3);
        var leader = await Cluster.LeaderAsync();
        var removedNode = Cluster.Nodes.First(node => node != leader);
        await AssertSucceedsAsync(Index(leader), "remove", removedNode.Name);
        await removedNode.KillAsync();
        await leader.PutAsync("meanwhile", "1");

        await AssertSucceedsAsync(Index(leader), "add", ToMemberArgument(removedNode));
        removedNode.Start();

        await Eventually.HoldsAsync(
            "the node is a voter again",
            async () => (await MembersAsync(Index(leader))).Count(member => member.GetProperty("voter").GetBoolean()) == 3,
            Cluster.Describe);
        await WaitForReadAsync(removedNode);
        (await removedNode.GetAsync("meanwhile")).ShouldBe("1");
    }

    [Fact]
    public async Task A_learner_follows_without_a_vote_until_it_is_promoted()
    {
        await StartClusterAsync(1);
        var newcomer = Cluster.CreateNewcomer();
        await AssertSucceedsAsync(0, "add", ToMemberArgument(newcomer), "--learner");
        await RefusedAsync(["promote", "n2"], "etcdserver: can only promote a learner member which is in sync with leader");

        newcomer.Start("--join", Cluster.Nodes[0].ClientAddress);
        await newcomer.Process!.WaitForOutputAsync("n2 follows n1");
        await Eventually.HoldsAsync(
            "the learner has the new key", async () => await newcomer.GetAsync("founded", serializable: true) == "yes");
        (await VotersAsync()).ShouldBe(["n1"]);

        await Eventually.HoldsAsync("n2 is promoted", async () => (await MemberAsync(0, "promote", "n2")).ExitCode == 0);
        (await VotersAsync()).ShouldBe(["n1", "n2"]);
        await RefusedAsync(["promote", "n2"], "etcdserver: can only promote a learner member");
    }

    [Fact]
    public async Task Invalid_changes_return_the_same_errors_as_etcd()
    {
        await StartClusterAsync(1);
        var newcomer = Cluster.CreateNewcomer();
        await AssertSucceedsAsync(0, "add", ToMemberArgument(newcomer), "--learner");
        var before = await NamesAsync();

        await RefusedAsync(["add", ToMemberArgument(newcomer)], "etcdserver: Peer URLs already exists");
        await RefusedAsync(["add", $"other={newcomer.PeerAddress}"], "etcdserver: Peer URLs already exists");
        await RefusedAsync(["add", "n2=127.0.0.1:1"], "etcdserver: Peer URLs already exists");
        await RefusedAsync(["remove", "n9"], "there is no member 'n9'; the members are n1, n2.");
        await RefusedAsync(["remove", "n1"], "etcdserver: re-configuration failed due to not enough started members");
        await RefusedAsync(["promote", "n1"], "etcdserver: can only promote a learner member");
        await RefusedAsync(["update", "n2", "--peer", Cluster.Nodes[0].PeerAddress], "etcdserver: Peer URLs already exists");
        (await MemberAsync(0, "add", "n4")).ExitCode.ShouldBe(2);
        (await MemberAsync(0, "add", "n4=nowhere")).ExitCode.ShouldBe(2);
        (await MemberAsync(0, "update", "n2")).ExitCode.ShouldBe(2);

        (await NamesAsync()).ShouldBe(before);
        (await Cluster.Nodes[0].GetAsync("founded")).ShouldBe("yes");
    }

    [Fact]
    public async Task A_member_can_change_its_address()
    {
        await StartClusterAsync(3);
        var moved = Cluster.Nodes[2];
        await moved.KillAsync();
        await Cluster.LeaderAsync();
        var elsewhere = Cluster.CreateNewcomer();
        await AssertSucceedsAsync(0, "update", "n3", "--peer", elsewhere.PeerAddress, "--client", elsewhere.ClientAddress);

        var file = Path.Combine(Cluster.Folder, "moved.conf");
        await File.WriteAllTextAsync(
            file,
            RealCluster.NodeConfig("n3", moved.DataDirectory)
            + $"actorquorum.cluster.members.n3 {{ peer = \"{elsewhere.PeerAddress}\", client = \"{elsewhere.ClientAddress}\" }}\n");
        await using var process = CliProcess.Start("run", "-c", file);
        await process.WaitForOutputAsync("n3 follows");
    }

    [SkippableFact]
    public async Task Etcdctl_changes_members_too()
    {
        Skip.If(Etcdctl is null, "etcdctl (Debian: etcd-client) is not installed.");
        await StartClusterAsync(1);
        var newcomer = Cluster.CreateNewcomer();
        (await EtcdctlAsync("member", "add", "n2", $"--peer-urls=http://{newcomer.PeerAddress}", "--learner")).Output
            .ShouldMatch("^Member +[0-9a-f]+ added to cluster ");
        var line = (await EtcdctlAsync("member", "list")).Output.Split('\n')
            .Single(text => text.Contains("unstarted", StringComparison.Ordinal));
        line.ShouldEndWith($", unstarted, , http://{newcomer.PeerAddress}, , true");
        var id = line.Split(',')[0];
        (await RunEtcdctlAsync(1, "member", "promote", id)).Errors
            .ShouldContain("can only promote a learner member which is in sync with leader");
        (await RunEtcdctlAsync(1, "member", "add", "n2", $"--peer-urls=http://{newcomer.PeerAddress}")).Errors
            .ShouldContain("etcdserver: Peer URLs already exists");

        newcomer.Start("--join", Cluster.Nodes[0].ClientAddress);
        await Eventually.HoldsAsync(
            "n2 has published its name",
            async () => (await EtcdctlAsync("member", "list")).Output.Contains(
                $"{id}, started, n2, http://{newcomer.PeerAddress}, http://{newcomer.ClientAddress}, true", StringComparison.Ordinal),
            Cluster.Describe);
        await Eventually.HoldsAsync(
            "n2 is promoted", async () => (await RunEtcdctlAsync(null, "member", "promote", id)).ExitCode == 0, Cluster.Describe);
        (await EtcdctlAsync("member", "list")).Output
            .ShouldContain($"{id}, started, n2, http://{newcomer.PeerAddress}, http://{newcomer.ClientAddress}, false");

        (await RunEtcdctlAsync(1, "member", "remove", "1234")).Errors.ShouldContain("etcdserver: member not found");
        (await EtcdctlAsync("member", "remove", id)).Output.ShouldMatch("^Member +[0-9a-f]+ removed from cluster ");
        (await EtcdctlAsync("member", "list")).Output.Split('\n').Length.ShouldBe(1);
        await Cluster.Nodes[0].PutAsync("after", "1");
    }

    private static string? Etcdctl { get; } = CliProcess.Find("etcdctl");

    private static string ToMemberArgument(RealNode node) => $"{node.Name}={node.PeerAddress},{node.ClientAddress}";

    private async Task StartClusterAsync(int nodes)
    {
        _cluster = new RealCluster(nodes, RealCluster.SteadyLeader);
        await Cluster.StartAsync();
        await Cluster.Nodes[0].PutAsync("founded", "yes");
    }

    private async Task<RealNode> JoinAsync()
    {
        var newcomer = Cluster.CreateNewcomer();
        await AssertSucceedsAsync(0, "add", ToMemberArgument(newcomer));
        newcomer.Start("--join", Cluster.Nodes[0].ClientAddress);
        await WaitForVotersAsync([.. Cluster.Nodes.Select(node => node.Name)]);
        return newcomer;
    }

    private int Index(RealNode node) => Cluster.Nodes.ToList().IndexOf(node);

    private Task<CliProcess> MemberAsync(int nodeIndex, params IEnumerable<string> words) =>
        CliProcess.RunAsync(["member", .. words, "--endpoints", Cluster.Nodes[nodeIndex].ClientAddress]);

    private async Task AssertSucceedsAsync(int nodeIndex, params IEnumerable<string> words)
    {
        var result = await MemberAsync(nodeIndex, words);
        result.ExitCode.ShouldBe(0, $"{result}\n{Cluster.Describe()}");
    }

    /// <summary>Waits until a linearizable read succeeds. With two members, that requires both to be up.</summary>
    private Task WaitForReadAsync(RealNode node) => Eventually.HoldsAsync(
        $"{node.Name} serves",
        async () =>
        {
            try
            {
                return await node.GetAsync("founded") == "yes";
            }
            catch (CallFailedException)
            {
                return false;
            }
        },
        Cluster.Describe);

    private async Task RefusedAsync(string[] words, string expectedError)
    {
        var refused = await MemberAsync(0, words);
        refused.ExitCode.ShouldBe(1, refused.ToString());
        refused.Errors.ShouldContain(expectedError);
    }

    private async Task<JsonElement[]> MembersAsync(int nodeIndex)
    {
        var result = await MemberAsync(nodeIndex, "list", "-o", "json");
        return result.ExitCode == 0 ? [.. JsonDocument.Parse(result.Output).RootElement.EnumerateArray()] : [];
    }

    private async Task<string[]> NamesAsync(int nodeIndex = 0) =>
        [.. (await MembersAsync(nodeIndex)).Select(member => member.GetProperty("name").GetString()!)];

    /// <summary>Polls, because a node may apply a change slightly later than the node that handled the request.</summary>
    private Task WaitForMembersAsync(int nodeIndex, params string[] names) => Eventually.HoldsAsync(
        $"the members are {string.Join(", ", names)}", async () => (await NamesAsync(nodeIndex)).SequenceEqual(names), Cluster.Describe);

    private async Task<string[]> VotersAsync() =>
    [
        .. (await MembersAsync(0)).Where(member => member.GetProperty("voter").GetBoolean())
            .Select(member => member.GetProperty("name").GetString()!),
    ];

    private Task WaitForVotersAsync(params string[] names) => Eventually.HoldsAsync(
        $"the voters are {string.Join(", ", names)}", async () => (await VotersAsync()).SequenceEqual(names), Cluster.Describe);

    private Task<CliProcess> EtcdctlAsync(params string[] words) => RunEtcdctlAsync(0, words);

    private async Task<CliProcess> RunEtcdctlAsync(int? exitCode, params string[] words)
    {
        var result = await CliProcess.RunAsync(
            CliProcess.StartProgram(Etcdctl!, [$"--endpoints={Cluster.Nodes[0].ClientAddress}", .. words]));
        if (exitCode is { } expected) result.ExitCode.ShouldBe(expected, result.ToString());
        return result;
    }
}
