using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Transport;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Users;

/// <summary>A cluster with the certificates and settings of <c>aq certs</c>, for clients and between its nodes.</summary>
public sealed class TlsTests(TlsTests.SecureCluster cluster) : IClassFixture<TlsTests.SecureCluster>
{
    [SkippableFact]
    public async Task Etcdctl_works_with_TLS()
    {
        Skip.If(CliProcess.Find("etcdctl") is null, "etcdctl is not installed.");
        (await EtcdctlAsync("root", "put", "a", "1")).Output.ShouldBe("OK");
        (await EtcdctlAsync("root", "get", "a")).Output.ShouldBe("a\n1");
        (await EtcdctlAsync("root", "endpoint", "health", "--cluster")).Errors.ShouldNotContain("unhealthy");
        (await EtcdctlAsync("root", "member", "list")).Output.ShouldContain($"https://{cluster.Nodes[0].ClientAddress}");

        var plain = await CliProcess.RunAsync(CliProcess.StartProgram(
            "etcdctl", "--endpoints", cluster.Nodes[0].ClientAddress, "--command-timeout=2s", "get", "a"));
        plain.ExitCode.ShouldNotBe(0);
        plain.Output.ShouldBe("");

        // A client that does not trust the node reports this during the handshake.
        var foreign = Path.Combine(cluster.Folder, "of others");
        (await CliProcess.RunAsync("certs", "--dir", foreign)).ExitCode.ShouldBe(0);
        await using var distrustful = CliProcess.StartProgram(
            "etcdctl", "--endpoints", $"https://{cluster.Nodes[0].ClientAddress}", "--cacert", Path.Combine(foreign, "ca.crt"),
            "--command-timeout=60s", "get", "a");
        await cluster.Nodes[0].Process!.WaitForOutputAsync("closed a connection from 127.0.0.1: it rejected this node's certificate");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Each_command_takes_the_options_of_etcdctl()
    {
        (await AqAsync("root", "put", "b", "2")).Output.ShouldBe("OK");
        (await AqAsync("root", "get", "b")).Output.ShouldBe("b\n2");
        (await AqAsync("root", "status", "-o", "simple")).Output.Split('\n').Length.ShouldBe(3);
        (await AqAsync("root", "debug", "--all", "-o", "simple")).Output.ShouldContain("n3");
        var file = Path.Combine(cluster.Folder, "backup.snap");
        (await AqAsync("root", "snapshot", "save", file)).ExitCode.ShouldBe(0);
        var bench = await AqAsync("root", "bench", "mixed", "--seconds", "2", "--warmup", "0", "--keys", "10", "--clients", "2");
        bench.ExitCode.ShouldBe(0, bench.ToString());
        bench.Output.ShouldContain("0 errors");
    }

    [Fact]
    public async Task The_doctor_reads_the_certificates_of_all_members_and_its_own() =>
        (await AqAsync("root", "doctor")).Output
            .ShouldMatch(@"ok +certificates +n1 until [\d-]+, n2 until [\d-]+, n3 until [\d-]+, this client until [\d-]+\n");

    [Fact]
    public async Task Environment_variables_can_replace_the_options()
    {
        string[] variables =
            [$"AQ_CACERT={cluster.File("ca.crt")}", $"AQ_CERT={cluster.File("user-root.crt")}", $"AQ_KEY={cluster.File("user-root.key")}"];
        var result = await CliProcess.RunAsync(CliProcess.StartProgram(
            "env", [.. variables, "dotnet", CliProcess.Library, "put", "c", "3", "--endpoints", cluster.Endpoints]));
        result.Output.ShouldBe("OK", result.ToString());
    }

    [Fact]
    public async Task A_client_certificate_authenticates_its_user()
    {
        string[] setup = ["user add root --no-password", "user add alice --no-password", "user grant-role root root", "auth enable"];
        foreach (var words in setup)
            (await AqAsync("root", words.Split(' '))).ExitCode.ShouldBe(0, words);
        try
        {
            (await AqAsync("root", "put", "d", "4")).Output.ShouldBe("OK");
            (await AqAsync("alice", "put", "d", "5")).Errors.ShouldContain("etcdserver: permission denied");
        }
        finally
        {
            (await AqAsync("root", "auth", "disable")).ExitCode.ShouldBe(0);
        }
    }

    [Fact]
    public async Task Wrong_TLS_options_produce_clear_errors()
    {
        var node = cluster.Nodes[0].ClientAddress;
        (await ConnectAsync("put", "e", "1", "--endpoints", node)).Errors
            .ShouldContain("If it needs TLS, use https:// or specify --cacert");
        (await ConnectAsync("put", "e", "1", "--endpoints", "https://" + node)).Errors
            .ShouldContain("its certificate is not signed by a trusted CA");
        var foreign = Path.Combine(cluster.Folder, "foreign");
        (await CliProcess.RunAsync("certs", "--dir", foreign)).ExitCode.ShouldBe(0);
        (await ConnectAsync("put", "e", "1", "--endpoints", node, "--cacert", Path.Combine(foreign, "ca.crt"))).Errors
            .ShouldStartWith($"aq: cannot connect: {node}: its certificate is not signed by a trusted CA: check that --cacert");
        var refused = await ConnectAsync(
            "put", "e", "1", "--endpoints", node, "--cacert", cluster.File("ca.crt"),
            "--cert", Path.Combine(foreign, "user-root.crt"), "--key", Path.Combine(foreign, "user-root.key"));
        refused.Errors.ShouldStartWith($"aq: cannot connect: {node}: it closed the connection. It may have rejected --cert");
        refused.ExitCode.ShouldBe(3);
        (await CliProcess.RunAsync("get", "e", "--endpoints", node, "--cacert", "no.crt")).Errors
            .ShouldContain("--cacert cannot be read from no.crt");
    }

    [Fact]
    public async Task A_local_cluster_can_use_TLS()
    {
        using var folder = new ScratchFolder();
        var basePort = FreePorts.BasePort();
        await using var local = CliProcess.Start(
            "cluster", "--tls", "--nodes", "1", "--data-dir", folder.Path, "--base-port", $"{basePort}");
        await local.WaitForOutputAsync("export AQ_CACERT=");
        var files = Path.Combine(folder.Path, "certs");
        await local.WaitForOutputAsync("→ Leader");
        await local.WaitForOutputAsync("n1 serving clients");
        await CliProcess.SucceedAsync(
            "put", "a", "1", "--endpoints", FreePorts.Client(basePort, 1), "--cacert", Path.Combine(files, "ca.crt"),
            "--cert", Path.Combine(files, "user-root.crt"), "--key", Path.Combine(files, "user-root.key"), "--timeout", "60s");

        // Stop the cluster cleanly, or its node could still be writing while the folder is deleted.
        local.Type("q");
        await local.WaitForExitAsync();
    }

    /// <summary>Leaves the client time to connect again, because one connection may take only two seconds.</summary>
    private static Task<CliProcess> ConnectAsync(params string[] words) => CliProcess.RunAsync([.. words, "--timeout", "40s"]);

    private Task<CliProcess> AqAsync(string user, params IEnumerable<string> words) =>
        CliProcess.RunAsync([.. words, .. cluster.Options(user), "--endpoints", cluster.Endpoints]);

    private Task<CliProcess> EtcdctlAsync(string user, params IEnumerable<string> words) => CliProcess.RunAsync(CliProcess.StartProgram(
        "etcdctl", ["--endpoints", $"https://{cluster.Nodes[0].ClientAddress}", .. cluster.Options(user), .. words]));

    public sealed class SecureCluster : IAsyncLifetime
    {
        internal RealCluster Cluster { get; } = new(3, RealCluster.SteadyLeader);

        internal IReadOnlyList<RealNode> Nodes => Cluster.Nodes;

        internal string Endpoints => Cluster.Endpoints;

        internal string Folder => Cluster.Folder;

        internal string File(string name) => Path.Combine(Folder, "certs", name);

        internal string[] Options(string user) =>
            ["--cacert", File("ca.crt"), "--cert", File($"user-{user}.crt"), "--key", File($"user-{user}.key")];

        public async Task InitializeAsync()
        {
            var config = Path.Combine(Folder, "cluster.conf");
            var created = await CliProcess.RunAsync(
                "certs", "-c", config, "--dir", Path.Combine(Folder, "certs"), "--user", "root", "--user", "alice");
            created.ExitCode.ShouldBe(0, created.ToString());

            // Copy the printed settings into the configuration, as a user would.
            var start = created.Output.IndexOf("actorquorum.server.tls", StringComparison.Ordinal);
            var end = created.Output.IndexOf("Clients need", StringComparison.Ordinal);
            var settings = created.Output[start..end];
            await System.IO.File.AppendAllTextAsync(config, settings);
            var tls = TlsClient.Load(File("ca.crt"), File("user-root.crt"), File("user-root.key"));
            foreach (var node in Nodes) node.Tls = tls;
            await Cluster.StartAsync();
        }

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }
}
