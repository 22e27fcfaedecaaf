using ActorQuorum.Client;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

public sealed class MirrorTests
{
    [Fact]
    public async Task Two_clusters_with_one_id_are_told_apart_and_keep_their_direction()
    {
        await using var source = new RealCluster(1);
        await using var target = new RealCluster(1);
        await Task.WhenAll(source.StartAsync(), target.StartAsync());
        await source.Nodes[0].WriteAsync("key", "1");
        Task<CliProcess> MirrorAsync(RealCluster from, RealCluster to) => CliProcess.RunAsync(
            "mirror", "--from", from.Endpoints, "--to", to.Endpoints, "--state", Path.Combine(source.Folder, "state"), "--finish");

        (await MirrorAsync(target, target)).Errors.ShouldContain("are the same cluster");
        (await MirrorAsync(source, target)).Output.ShouldContain("Verified");
        (await MirrorAsync(target, source)).Errors.ShouldContain("in this direction");

        (await target.Nodes[0].ReadAsync("key")).ShouldBe("1");
    }

    [Fact]
    public async Task Revisions_keep_rising_in_the_target_and_its_watches_continue()
    {
        await using var source = new RealCluster(1);
        await using var target = new RealCluster(1);
        await Task.WhenAll(source.StartAsync(), target.StartAsync());
        using var from = new QuorumClient(new QuorumClientOptions { Endpoints = [source.Endpoints] });
        using var to = new QuorumClient(new QuorumClientOptions { Endpoints = [target.Endpoints] });
        var used = 0L;
        for (var i = 0; i < 20; i++) used = await from.Store.PutAsync("key", $"{i}");

        await CliProcess.SucceedAsync(
            "mirror", "--from", source.Endpoints, "--to", target.Endpoints, "--state", Path.Combine(source.Folder, "state"), "--finish");
        var copied = (await to.Store.GetAsync("key"))!.ModRevision;
        var next = await to.Store.PutAsync("key", "next");

        next.ShouldBeInRange(used + 1, 100_000_000_000_000);
        await using var watch = CliProcess.Start("watch", "key", "--rev", $"{copied + 1}", "--endpoints", target.Endpoints);
        await watch.WaitForOutputAsync("next");
    }

    [SkippableTheory]
    [Trait("Length", "medium")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_mirror_follows_continues_after_a_kill_and_a_compaction_and_gives_up_the_target_at_the_end(bool isFromEtcd)
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        await using var etcd = new RealEtcd();
        await using var cluster = new RealCluster(1);
        await Task.WhenAll(etcd.StartAsync(), cluster.StartAsync());
        var (from, to) = isFromEtcd ? (etcd.ClientAddress, cluster.Endpoints) : (cluster.Endpoints, etcd.ClientAddress);
        string[] mirror = ["mirror", "--from", from, "--to", to, "--state", Path.Combine(cluster.Folder, "state")];
        using var client = new QuorumClient(new QuorumClientOptions { Endpoints = [from], RequestTimeout = TimeSpan.FromMinutes(1) });
        await Task.WhenAll(Enumerable.Range(0, 299).Select(i => client.Store.PutAsync($"k{i}", new string('v', i * 20))));
        var lease = (await RunAsync(from, "lease grant 3600")).Split(' ')[1];

        await using (var first = CliProcess.Start(mirror))
        {
            await first.WaitForOutputAsync("At revision 300 of the source, 0 behind");
            await RunAsync(from, $"put leased 1 --lease={lease}", "del k1 --prefix");
            await first.WaitForOutputAsync("At revision 302 ");
            (await RunAsync(to, "get a z")).ShouldBe(await RunAsync(from, "get a z"));
        }

        await RunAsync(from, "del k2", "put k3 new", "compact 304");
        await using (var second = CliProcess.Start(mirror))
        {
            await second.WaitForOutputAsync("At revision 304 ");
            second.Output.ShouldMatch("changed 2 in");
        }

        var state = File.ReadAllText(mirror[^1]);
        File.WriteAllText(mirror[^1], state.Replace("0000304 ", "0000999 "));
        (await CliProcess.RunAsync([.. mirror, "--finish"])).Errors.ShouldContain("gone back from revision 999 to 304");
        File.WriteAllText(mirror[^1], state);

        (await CliProcess.SucceedAsync([.. mirror, "--finish"])).Output.ShouldContain("Verified");
        (await RunAsync(to, "get a z")).ShouldBe(await RunAsync(from, "get a z"));
        (await RunAsync(to, $"lease timetolive {lease} --keys")).ShouldMatch("TTL.3600s.*leased");
        await RunAsync(from, $"lease revoke {lease}");
        (await CliProcess.SucceedAsync([.. mirror, "--finish"])).Output.ShouldContain("Nothing to do");
        (await CliProcess.RunAsync(mirror)).Errors.ShouldContain("has finished");
        (await RunAsync(to, $"lease timetolive {lease} --keys")).ShouldMatch("TTL.3600s.*leased");
        File.Delete(mirror[^1]);
        (await CliProcess.RunAsync(mirror)).Errors.ShouldContain("the target has keys");
    }

    [SkippableFact]
    public async Task A_mirror_refuses_a_replaced_source_and_finishes_without_it()
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        await using var etcd = new RealEtcd();
        await using var cluster = new RealCluster(1);
        await Task.WhenAll(etcd.StartAsync(), cluster.StartAsync());
        var (from, to) = (etcd.ClientAddress, cluster.Endpoints);
        string[] mirror = ["mirror", "--from", from, "--to", to, "--state", Path.Combine(cluster.Folder, "state")];
        var lease = (await RunAsync(from, "lease grant 3600")).Split(' ')[1];
        await RunAsync(from, $"put freed 1 --lease={lease}");

        await using (var following = CliProcess.Start(mirror))
        {
            await following.WaitForOutputAsync("At revision 2 of the source, 0 behind");
            await RunAsync(from, $"put leased 1 --lease={lease}", "put freed 2");
            await following.WaitForOutputAsync("At revision 4 of the source, 0 behind");
        }

        await etcd.StopAsync();
        Directory.Delete(etcd.DataDirectory, recursive: true);
        await etcd.StartAsync();
        await RunAsync(from, "put a 1", "put a 2", "put a 3", "put a 4");
        (await CliProcess.RunAsync(mirror)).Errors.ShouldContain("a different history at revision 4");
        await RunAsync(from, "put a 5", "compact 6");
        (await CliProcess.RunAsync(mirror)).Errors.ShouldContain("was restored or replaced");
        await etcd.StopAsync();

        (await CliProcess.SucceedAsync([.. mirror, "--finish", "--without-source"])).Output.ShouldMatch("(?s)NOT verified.*revision 4");
        (await RunAsync(to, "get a z")).ShouldBe("freed\n2\nleased\n1");
        (await RunAsync(to, $"lease timetolive {lease} --keys")).ShouldMatch(@"TTL.3600s.*\[leased\]");
    }

    [SkippableTheory]
    [InlineData(300, "put LONG 2")]
    [InlineData(1, "del LONG")]
    public async Task A_restore_is_noticed_after_a_long_key_or_a_delete(int keyBytes, string lostChange)
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        await using var etcd = new RealEtcd();
        await using var cluster = new RealCluster(1);
        await Task.WhenAll(etcd.StartAsync(), cluster.StartAsync());
        var (from, key) = (etcd.ClientAddress, new string('k', keyBytes));
        string[] mirror = ["mirror", "--from", from, "--to", cluster.Endpoints, "--state", Path.Combine(cluster.Folder, "state")];
        await RunAsync(from, $"put {key} 1", lostChange.Replace("LONG", key, StringComparison.Ordinal));
        await using (var following = CliProcess.Start(mirror)) await following.WaitForOutputAsync("At revision 3 of the source, 0 behind");

        await etcd.StopAsync();
        Directory.Delete(etcd.DataDirectory, recursive: true);
        await etcd.StartAsync();
        await RunAsync(from, $"put {key} 1", $"put {key} other");

        (await CliProcess.RunAsync(mirror)).Errors.ShouldContain("a different history at revision 3");
    }

    [SkippableFact]
    public async Task Large_values_behind_many_small_ones_fit_into_a_small_heap()
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        await using var etcd = new RealEtcd();
        await using var cluster = new RealCluster(1);
        await Task.WhenAll(etcd.StartAsync(), cluster.StartAsync());
        using var client = new QuorumClient(
            new QuorumClientOptions { Endpoints = [etcd.ClientAddress], RequestTimeout = TimeSpan.FromMinutes(1) });
        await Task.WhenAll(Enumerable.Range(0, 260).Select(i => client.Store.PutAsync($"a{i}", "")));
        for (var i = 0; i < 60; i++) await client.Store.PutAsync($"b{i}", new byte[1 << 20]);

        var state = Path.Combine(cluster.Folder, "state");
        string[] mirror = ["mirror", "--from", etcd.ClientAddress, "--to", cluster.Endpoints, "--state", state];
        var finish = CliProcess.Start(heapBytes: 96 << 20, [.. mirror, "--finish"]);

        (await finish.ShouldSucceedAsync()).Output.ShouldContain("Keys: 320.");
    }

    internal static async Task<string> RunAsync(string address, params string[] commands)
    {
        var output = "";
        foreach (var words in commands)
        {
            string[] arguments = [$"--endpoints={address}", "--dial-timeout=60s", "--command-timeout=60s", .. words.Split(' ')];
            output = (await CliProcess.StartProgram("etcdctl", arguments).ShouldSucceedAsync()).Output;
        }

        return output;
    }
}
