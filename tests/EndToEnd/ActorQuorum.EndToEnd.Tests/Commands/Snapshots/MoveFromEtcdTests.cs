using System.Text.Json.Nodes;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

/// <summary>A real etcd writes the snapshot, and etcdctl gets the same answers before and after the move.</summary>
public sealed class MoveFromEtcdTests
{
    private const string Root = "--user=root:gehéim";

    /// <summary>bcrypt uses only the first 72 bytes.</summary>
    private static readonly string s_longPassword = new('p', 80);

    private static readonly string[] s_changes =
    [
        "put app/a 1", "put app/a 2", "put gone soon", "del gone", "compact 300", "del bulk/1 --prefix", "put bulk/1 again",
        "user add root:gehéim", "user grant-role root root", $"user add ann:{s_longPassword[..72]}", "user add service --no-password",
        "role add reader", "role grant-permission reader read app/ --prefix", "user grant-role ann reader", "auth enable",
    ];

    private static readonly string[] s_questions =
    [
        $"{Root} get a --from-key", $"{Root} get a --from-key --rev=300", $"{Root} get a --from-key --rev=603",
        $"{Root} lease list", $"{Root} user list", $"{Root} user get ann", $"{Root} role get reader",
        $"--user=ann:{s_longPassword} get app/a",
    ];

    [SkippableFact]
    [Trait("Length", "medium")]
    public async Task Three_restored_members_answer_like_etcd_and_so_does_their_export()
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        await using var etcd = new RealEtcd();
        await using var cluster = new RealCluster(3);
        var snapshot = Path.Combine(cluster.Folder, "etcd.db");
        await etcd.StartAsync();
        await FillAsync(etcd.ClientAddress);
        var expected = await AskAsync(etcd.ClientAddress);
        var history = await ReadHistoryAsync(etcd.ClientAddress);
        await RunAsync(etcd.ClientAddress, $"{Root} snapshot save", snapshot);
        await etcd.StopAsync();

        await using var first = await RestoreAndStartAsync(cluster, cluster.Nodes[0], snapshot);
        await using var second = await RestoreAndStartAsync(cluster, cluster.Nodes[1], snapshot);
        await using var third = await RestoreAndStartAsync(cluster, cluster.Nodes[2], snapshot);

        CliProcess[] members = [first, second, third];
        foreach (var member in members) await member.WaitForOutputAsync("serving clients");
        await Poll.UntilAsync(
            "a member follows a leader", () => members.Any(member => member.HasPrinted(" follows ")), first.ToString);
        (await AskAsync(cluster.Endpoints)).ShouldBe(expected);
        (await ReadRevisionAsync(cluster.Endpoints)).ShouldBeInRange(1_000_000_000_000, 100_000_000_000_000);
        await ExportUnusedRestoreAsync(snapshot, expected, history);
        await MoveBackAsync(cluster, expected[0]);
        (await RunAsync(cluster.Endpoints, $"{Root} get a --rev=299", exitCode: 1)).ShouldContain("compacted");
        (await RunAsync(cluster.Endpoints, "--user=root:wrong get a", exitCode: 2)).ShouldContain("authentication failed");
        (await RunAsync(cluster.Endpoints, $"--user=ann:{s_longPassword} get gone", exitCode: 1)).ShouldContain("permission denied");
        await RunAsync(cluster.Endpoints, $"{Root} lease revoke 2a");
        (await RunAsync(cluster.Endpoints, $"{Root} get bulk/0")).ShouldBeEmpty();
        await using var watch = Start(cluster.Endpoints, $"{Root} watch app/a --rev=300");
        await RunAsync(cluster.Endpoints, $"{Root} put app/a 3");
        await watch.WaitForOutputAsync("PUT\napp/a\n1\nPUT\napp/a\n2\nPUT\napp/a\n3");

        // The database in etcd's directory has the same content, but no hash.
        var saved = JsonNode.Parse(await AqAsync("snapshot", "status", snapshot, "-o", "json"))!;
        var database = Path.Combine(etcd.DataDirectory, "member", "snap", "db");
        var copied = JsonNode.Parse(await AqAsync("snapshot", "status", database, "--skip-hash-check", "-o", "json"))!;
        foreach (var status in (JsonNode[])[saved, copied])
            $"{status["revision"]} {status["totalKey"]} {status["leases"]} {status["users"]}".ShouldBe("607 391 1 3");
    }

    /// <summary>A cluster that has never had a leader has skipped no revisions, so its export has the whole history.</summary>
    private static async Task ExportUnusedRestoreAsync(string snapshot, List<string> expected, string history)
    {
        await using var cluster = new RealCluster(1);
        var (backup, export) = (Path.Combine(cluster.Folder, "backup.snap"), Path.Combine(cluster.Folder, "export.db"));
        await AqAsync("snapshot", "restore", snapshot, "-c", cluster.Nodes[0].ConfigFile);
        await AqAsync("snapshot", "save", backup, "--offline", "-c", cluster.Nodes[0].ConfigFile);
        await AqAsync("snapshot", "export", "--etcd", backup, export);

        await using var etcd = new RealEtcd();
        await etcd.RestoreAsync(export);
        await etcd.StartAsync();
        (await AskAsync(etcd.ClientAddress)).ShouldBe(expected);
        (await ReadHistoryAsync(etcd.ClientAddress)).ShouldBe(history);
        (await ReadRevisionAsync(etcd.ClientAddress)).ShouldBe(607);
    }

    private static async Task MoveBackAsync(RealCluster cluster, string expectedKeys)
    {
        var (backup, export) = (Path.Combine(cluster.Folder, "backup.snap"), Path.Combine(cluster.Folder, "export.db"));
        await AqAsync("user", "password", "root:gehéim", "--endpoints", cluster.Endpoints, Root);
        await AqAsync("snapshot", "save", backup, "--endpoints", cluster.Endpoints, Root);
        (await CliProcess.RunAsync("snapshot", "export", "--etcd", backup, export)).Errors.ShouldContain("Add --password root");
        await AqAsync("snapshot", "export", "--etcd", backup, export, "--password", "root:gehéim");

        await using var etcd = new RealEtcd();
        await etcd.RestoreAsync(export);
        await etcd.StartAsync();
        var revision = await ReadRevisionAsync(cluster.Endpoints);
        (await AskAsync(etcd.ClientAddress, s_questions[0])).ShouldBe(expectedKeys);
        (await ReadRevisionAsync(etcd.ClientAddress)).ShouldBe(revision);
        foreach (var words in new[] { "del a --from-key", $"compact {revision + 1} --physical", "defrag" })
            await RunAsync(etcd.ClientAddress, $"{Root} {words}");
    }

    private static async Task<long> ReadRevisionAsync(string endpoints) =>
        (long)JsonNode.Parse(await RunAsync(endpoints, $"{Root} get none", "--write-out=json"))!["header"]!["revision"]!;

    private static async Task<string> ReadHistoryAsync(string address)
    {
        await using var watch = Start(address, $"{Root} watch a z --rev=300 --write-out=json");
        await watch.WaitForOutputAsync("\"mod_revision\":607");
        return string.Concat(watch.Output.Split('\n').SelectMany(line => JsonNode.Parse(line)!["Events"]!.AsArray()));
    }

    /// <summary>Uses only the options of etcdutl and of etcd, and no configuration.</summary>
    private static async Task<CliProcess> RestoreAndStartAsync(RealCluster cluster, RealNode node, string snapshot)
    {
        var (peer, client) = ($"http://{node.PeerAddress}", $"http://{node.ClientAddress}");
        string[] shared =
        [
            "--name", node.Name, "--data-dir", node.DataDirectory, "--initial-advertise-peer-urls", peer,
            "--initial-cluster", string.Join(',', cluster.Nodes.Select(member => $"{member.Name}=http://{member.PeerAddress}")),
        ];
        await AqAsync(["snapshot", "restore", snapshot, .. shared]);
        return CliProcess.Start(
        [
            "etcd", .. shared, "--listen-peer-urls", peer, "--listen-client-urls", client, "--advertise-client-urls", client,
            "--election-timeout", "3000",
        ]);
    }

    /// <summary>Writes enough for a tree with branches, and a value that needs overflow pages.</summary>
    private static async Task FillAsync(string address)
    {
        using var caller = new WireCaller(address);
        var grant = new LeaseGrantRequest { ID = 0x2a, TTL = 3600 };
        (await caller.CallAsync("/etcdserverpb.Lease/LeaseGrant", grant, LeaseGrantResponse.Parser)).Code.ShouldBe(0);
        foreach (var batch in Enumerable.Range(0, 600).Chunk(100))
        {
            var answers = await Task.WhenAll(batch.Select(i => caller.CallAsync(
                "/etcdserverpb.KV/Put",
                new PutRequest
                {
                    Key = ByteString.CopyFromUtf8($"bulk/{i % 500}"), Value = ByteString.CopyFrom(new byte[i == 450 ? 100_000 : i]),
                    Lease = i % 500 == 0 ? grant.ID : 0,
                },
                PutResponse.Parser)));
            answers.ShouldAllBe(answer => answer.Code == 0);
        }

        foreach (var change in s_changes) await RunAsync(address, change);
    }

    private static async Task<List<string>> AskAsync(string endpoints)
    {
        List<string> answers = [];
        foreach (var question in s_questions) answers.Add(await AskAsync(endpoints, question));
        return answers;
    }

    /// <summary>Returns the answer without its header.</summary>
    private static async Task<string> AskAsync(string endpoints, string question)
    {
        var answer = JsonNode.Parse(await RunAsync(endpoints, question, "--write-out=json"))!.AsObject();
        foreach (var name in (string[])["header", "cluster_id", "member_id", "raft_term", "revision"]) answer.Remove(name);
        return $"{question}: {answer.ToJsonString()}";
    }

    private static CliProcess Start(string endpoints, string words, params string[] more) => CliProcess.StartProgram(
        "etcdctl", [$"--endpoints={endpoints}", "--dial-timeout=60s", "--command-timeout=60s", .. words.Split(' '), .. more]);

    private static async Task<string> RunAsync(string endpoints, string words, string? last = null, int exitCode = 0)
    {
        var etcdctl = await CliProcess.RunAsync(Start(endpoints, words, last is null ? [] : [last]));
        etcdctl.ExitCode.ShouldBe(exitCode, $"{words}: {etcdctl}");
        return exitCode == 0 ? etcdctl.Output : etcdctl.Errors;
    }

    private static async Task<string> AqAsync(params string[] arguments) => (await CliProcess.SucceedAsync(arguments)).Output;
}
