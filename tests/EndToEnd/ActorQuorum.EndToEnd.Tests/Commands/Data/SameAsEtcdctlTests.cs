using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Data;

/// <summary><c>aq</c> and <c>etcdctl</c> print exactly the same output.</summary>
[Collection(SharedCluster.Name)]
public sealed class SameAsEtcdctlTests(ThreeNodes three)
{
    private static readonly string? Etcdctl = CliProcess.Find("etcdctl");

    private readonly RealNode _node = three.Cluster.Nodes[0];

    [SkippableTheory]
    [Trait("Row", "RN-2")]
    [InlineData("get", "same/+")]
    [InlineData("get", "same/none")]
    [InlineData("get", "--prefix", "same/")]
    [InlineData("get", "--prefix", "same/", "--keys-only")]
    [InlineData("get", "same/", "same/z", "--limit", "1")]
    [InlineData("get", "--from-key", "same/b")]
    [InlineData("del", "same/none")]
    public async Task Key_output_matches_in_plain_and_json_format(params string[] words)
    {
        await _node.PutAsync("same/+", "\u00fc\"<>&\n");
        await _node.PutAsync("same/b", "");

        (await RunAqAsync(words, "-o", "json")).ShouldBe(await RunEtcdctlAsync(words, "-w", "json"));
        (await RunAqAsync(words)).ShouldBe(await RunEtcdctlAsync(words));
    }

    [SkippableFact]
    public async Task Lease_output_matches_in_plain_format()
    {
        (await RunAqAsync(["lease", "grant", "100h", "--id", "a1"])).ShouldBe("lease 00000000000000a1 granted with TTL(360000s)");
        (await RunAqAsync(["put", "leased", "1", "--lease", "a1"])).ShouldBe("OK");
        await AssertSameAsync(["lease", "list"], ["lease", "list"]);
        await AssertSameAsync(["lease", "show", "bb"], ["lease", "timetolive", "bb"]);
        await AssertSameAsync(["lease", "keep-alive", "a1", "--once"], ["lease", "keep-alive", "--once", "a1"]);
        (await RunAqAsync(["lease", "show", "a1", "--keys"]))
            .ShouldStartWith("lease 00000000000000a1 granted with TTL(360000s), remaining(3599");
        (await RunEtcdctlAsync(["lease", "revoke", "a1"])).ShouldBe("lease 00000000000000a1 revoked");
        (await _node.GetAsync("leased")).ShouldBeNull();

        async Task AssertSameAsync(string[] ours, string[] theirs) => (await RunAqAsync(ours)).ShouldBe(await RunEtcdctlAsync(theirs));
    }

    [SkippableFact]
    public async Task Member_output_matches_in_plain_format() =>
        (await RunAqAsync(["members"], "-o", "simple")).Split('\n').Order()
            .ShouldBe((await RunEtcdctlAsync(["member", "list"])).Split('\n').Order());

    private async Task<string> RunAqAsync(string[] words, params string[] options) =>
        (await CliProcess.RunAsync([.. words, "--endpoints", _node.ClientAddress, .. options])).Output;

    private async Task<string> RunEtcdctlAsync(string[] words, params string[] options)
    {
        Skip.If(Etcdctl is null, "etcdctl (Debian: etcd-client) is not installed.");
        return (await CliProcess.RunAsync(
            CliProcess.StartProgram(Etcdctl!, ["--endpoints", _node.ClientAddress, .. words, .. options]))).Output;
    }
}
