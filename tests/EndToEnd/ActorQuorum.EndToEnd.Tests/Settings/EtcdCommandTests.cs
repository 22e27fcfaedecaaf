using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Settings;

/// <summary><c>aq etcd</c> in the place of etcd, with etcd's own tools.</summary>
public sealed class EtcdCommandTests : IDisposable
{
    private readonly ScratchFolder _folder = new();
    private readonly int _port = FreePorts.BasePort();

    public void Dispose() => _folder.Dispose();

    [SkippableFact]
    [Trait("Length", "medium")]
    public async Task Members_form_a_cluster_and_one_joins_with_the_variables_that_etcdctl_prints()
    {
        Skip.If(CliProcess.Find("etcdctl") is null, "etcdctl is not installed.");
        var founders = new WithVariables($"ETCD_INITIAL_CLUSTER=e1={Peer(1)},e2={Peer(2)}");
        await using var first = founders.Start([.. Flags(1), "--name", "e1", "--snapshot-count=10000"]);
        await using var second = founders.Start([.. Flags(2), "--name", "e2"]);
        await EtcdctlAsync(1, "put", "a", "1");
        await EtcdctlAsync(2, "get", "a");
        var added = (await MemberChange.RunAsync(() => StartEtcdctl(2, "member", "add", "e3", $"--peer-urls={Peer(3)}"))).Output;
        string[] variables = [.. added.Split('\n').Where(line => line.StartsWith("ETCD_")).Select(line => line.Replace("\"", ""))];

        await using (var third = new WithVariables(variables).Start(Flags(3)))
        {
            await third.WaitForOutputAsync("serving clients");
            (await EtcdctlAsync(3, "get", "a")).ShouldBe("a\n1");
            await Poll.UntilAsync("all client URLs are listed", async () =>
                await EtcdctlAsync(3, "member", "list") is var list && Enumerable.Range(1, 3).All(n => list.Contains(Client(n))));
        }

        first.Errors.ShouldContain("ignores --snapshot-count");

        // Operators often change the state to existing after the first start, and add later members to the list.
        await first.DisposeAsync();
        await using var again = new WithVariables($"ETCD_INITIAL_CLUSTER=e1={Peer(1)},e2={Peer(2)},e3={Peer(3)}")
            .Start([.. Flags(1), "--name", "e1", "--initial-cluster-state=existing", "-heartbeat-interval=200"]);
        await using var thirdAgain = new WithVariables([.. variables, $"ACTORQUORUM__CLUSTER__JOIN={Client(2)}"]).Start(Flags(3));
        (await EtcdctlAsync(1, "get", "a")).ShouldBe("a\n1");
        (await EtcdctlAsync(3, "get", "a")).ShouldBe("a\n1");
    }

    [SkippableFact]
    public async Task A_single_member_starts_under_its_own_name_from_a_restore_that_named_none()
    {
        Skip.If(!RealEtcd.IsInstalled || CliProcess.Find("etcdctl") is null, RealEtcd.SkipReason);
        var (aq, file) = (new WithVariables(), Path.Combine(_folder.Path, "etcd.db"));
        string[] flags = [.. Flags(2, electionTimeout: 500)[1..], $"--initial-cluster=default={Peer(2)}"];
        await using (var etcd = CliProcess.StartProgram("etcd", flags))
        {
            await EtcdctlAsync(2, "put", "a", "1");
            await EtcdctlAsync(2, "defrag"); // Commits the put to the database that the snapshot copies.
            await EtcdctlAsync(2, "snapshot", "save", file);
        }

        await aq.SucceedAsync(
            "snapshot", "restore", file, "--initial-cluster-token=etcd-cluster", "--set", $"node.data-dir={_folder.Path}/1");
        await using var node = aq.Start([.. Flags(1, electionTimeout: 500), "--name=cp1", $"--initial-cluster=cp1={Peer(1)}"]);

        (await EtcdctlAsync(1, "get", "a")).ShouldBe("a\n1");
        await node.WaitForOutputAsync("ignores --name");
    }

    [SkippableFact]
    [Trait("Length", "long")]
    public async Task The_manifest_that_kubeadm_writes_changes_only_its_command()
    {
        Skip.If(CliProcess.Find("kubeadm") is null || CliProcess.Find("etcdctl") is null, "kubeadm or etcdctl is not installed.");
        _folder.Write("kubeadm.yaml", $$"""
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: InitConfiguration
            localAPIEndpoint: { advertiseAddress: 10.9.0.1 }
            nodeRegistration: { name: cp1, criSocket: "unix://{{_folder.Path}}/none" }
            ---
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: ClusterConfiguration
            kubernetesVersion: v1.34.3
            certificatesDir: {{_folder.Path}}/pki
            etcd: { local: { dataDir: {{_folder.Path}}/data } }
            """);

        // The namespaces keep the fixed ports private, and end the node together with the script.
        const string Script = """
            set -e; cd "$1"
            ip link set lo up; ip addr add 10.9.0.1/24 dev lo; ip route add default dev lo
            for part in ca server peer healthcheck-client; do kubeadm init phase certs etcd-$part --config kubeadm.yaml; done
            KUBEADM_INIT_DRYRUN_DIR=$PWD/manifests kubeadm init phase etcd local --config kubeadm.yaml --dry-run >/dev/null
            mapfile -t flags < <(sed -n 's/^    - --/--/p' manifests/etcd.yaml)
            dotnet "$0" etcd "${flags[@]}" </dev/null &
            until curl -sf --noproxy '*' http://127.0.0.1:2381/readyz; do kill -0 $!; sleep 0.2; done
            tls=(--cacert pki/etcd/ca.crt --cert pki/etcd/healthcheck-client.crt --key pki/etcd/healthcheck-client.key)
            tls+=(--command-timeout 60s --dial-timeout 60s)
            etcdctl "${tls[@]}" --endpoints https://127.0.0.1:2379 put stored yes
            echo "read: $(etcdctl "${tls[@]}" --endpoints https://10.9.0.1:2379 get stored --print-value-only)"
            curl -sf --noproxy '*' --cacert pki/etcd/ca.crt https://10.9.0.1:2379/version || echo "refused without a certificate"
            """;
        var run = await CliProcess.RunAsync(CliProcess.StartProgram(
            "unshare", "-rnp", "--kill-child", "--mount-proc", "bash", "-c", Script, CliProcess.Library, _folder.Path));

        run.ExitCode.ShouldBe(0, run.ToString());
        run.Output.ShouldContain("read: yes");
        run.Output.ShouldContain("refused without a certificate");
        run.Errors.ShouldNotContain("ignores --watch-progress-notify-interval");
    }

    private string Peer(int number) => $"http://{FreePorts.Peer(_port, number)}";

    private string Client(int number) => $"http://{FreePorts.Client(_port, number)}";

    private string[] Flags(int number, int electionTimeout = 3000) =>
    [
        "etcd", $"--data-dir={_folder.Path}/{number}", "--listen-peer-urls", Peer(number), "--initial-advertise-peer-urls", Peer(number),
        "--listen-client-urls", Client(number), "--advertise-client-urls", Client(number), $"--election-timeout={electionTimeout}",
    ];

    private CliProcess StartEtcdctl(int number, params string[] arguments) =>
        CliProcess.StartProgram("etcdctl", ["--endpoints", Client(number), "--command-timeout=30s", .. arguments]);

    /// <summary>Waits until the member answers a read, and then runs the command once.</summary>
    private async Task<string> EtcdctlAsync(int number, params string[] arguments)
    {
        CliProcess? probe = null;
        await Poll.UntilAsync(
            $"member {number} has a quorum",
            async () => Poll.IsReady(
                probe = await CliProcess.RunAsync(StartEtcdctl(number, "get", "ready")), "deadline exceeded|code = Unavailable"),
            () => $"{probe}");
        return (await StartEtcdctl(number, arguments).ShouldSucceedAsync()).Output;
    }
}
