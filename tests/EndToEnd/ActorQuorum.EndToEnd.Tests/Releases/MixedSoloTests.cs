using System.Globalization;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;

namespace ActorQuorum.EndToEnd.Tests.Releases;

/// <summary><c>aq solo</c> beside a member without a quorum, whose release does not describe its log in the member list.</summary>
[Trait("Length", "medium")]
public sealed class MixedSoloTests : IAsyncLifetime
{
    private RealCluster Cluster { get; } = new(3);

    private RealNode N1 => Cluster.Nodes[0];

    private RealNode N2 => Cluster.Nodes[1];

    private RealNode N3 => Cluster.Nodes[2];

    public async Task InitializeAsync()
    {
        var library = await Release.All.Single(release => release.Commit == "ec59cde1").BuildAsync();
        foreach (var node in Cluster.Nodes) node.Library = library;
        await Cluster.StartAsync();
        await N1.WriteAsync("key", "old");
        foreach (var node in Cluster.Nodes) await node.WaitForValueAsync("key", "old");
        await N3.KillAsync();
        await N1.ReadAsync("key");
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Fact]
    public async Task A_member_that_has_only_missed_the_addition_does_not_prevent_a_recovery()
    {
        var added = Cluster.CreateNewcomer();
        await N1.ChangeMembersAsync("add", added.MemberArgument);
        added.Start("--set", $"cluster.join={N1.ClientAddress}");
        await added.WaitForVotersAsync(4);
        foreach (var node in new[] { N1, N2, added }) await node.KillAsync();
        await N3.Start().WaitForOutputAsync("serving clients");

        (await SplitsOffAsync(added)).ShouldBeFalse();
    }

    [Fact]
    public async Task A_member_that_has_committed_the_removal_prevents_a_recovery()
    {
        await N1.ChangeMembersAsync("remove", "n3");
        await N1.WriteAsync("key", "new");
        await N1.ReadAsync("key");
        await N2.KillAsync();

        (await SplitsOffAsync(N3)).ShouldBeTrue();
    }

    private static async Task<bool> SplitsOffAsync(RealNode node)
    {
        var solo = await CliProcess.SucceedAsync("solo", "-c", node.ConfigFile, "--yes");
        var clusterId = solo.Output.Split("now forms cluster ")[1][..16];
        return SoloClusterId.Matches(ulong.Parse(clusterId, NumberStyles.HexNumber, CultureInfo.InvariantCulture));
    }
}
