using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Settings;

/// <summary>The order of flags and etcdctl calls with which common charts start, scale and repair a cluster.</summary>
[Trait("Length", "long")]
public sealed class ChartTests : IAsyncLifetime, IDisposable
{
    private readonly ScratchFolder _folder = new();
    private readonly int _port = FreePorts.BasePort();
    private readonly Dictionary<int, CliProcess> _pods = [];
    private string _scheme = "http";
    private string[] _credentials = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var pod in _pods.Values) await pod.DisposeAsync();
    }

    public void Dispose() => _folder.Dispose();

    [SkippableFact]
    public async Task Bitnami_adds_root_reads_the_log_before_a_restart_and_adds_a_new_or_emptied_pod_again()
    {
        string[] image =
        [
            "ETCD_DAEMON_USER=etcd", "ETCD_ROOT_PASSWORD=secret", "ETCD_ON_K8S=yes", "ETCD_AUTO_TLS=false", "ETCD_CLIENT_CERT_AUTH=false",
            "ETCD_AUTH_TOKEN=jwt,priv-key=token.pem,sign-method=RS256,ttl=10m", $"ETCD_INITIAL_CLUSTER={Members(3)}",
        ];
        for (var pod = 1; pod <= 3; pod++) await StartAsync(pod, image);
        await RunAsync(1, "put a kept", "user add root:secret", "user grant-role root root", "auth enable");
        _credentials = ["--user=root:secret"];

        await (await StartAsync(1, image)).WaitForOutputAsync("established TCP streaming connection with remote peer");
        await StartAsync(1, [.. image, "ETCD_INITIAL_CLUSTER_STATE=existing"]);
        await AddAsync(4);
        await _pods[4].DisposeAsync();
        await ChangeAsync($"member remove {await FindIdAsync(4)}");
        await (await StartAsync(4, [.. image, $"ETCD_INITIAL_CLUSTER={Members(4)}"]))
            .WaitForOutputAsync("the member has been permanently removed from the cluster");
        await EmptyAsync(4);

        await EmptyAsync(2);
        await ChangeAsync($"member remove {await FindIdAsync(2)}");
        await AddAsync(2);
        (await RunAsync(2, "endpoint status --cluster")).Split('\n').Length.ShouldBe(3);

        async Task AddAsync(int pod)
        {
            var lines = (await ChangeAsync($"member add e{pod} --peer-urls={Peer(pod)}")).Replace("\"", "").Split('\n');
            File.WriteAllLines(Path.Combine(Directory.CreateDirectory($"{_folder.Path}/{pod}").FullName, "new_member_envs"), lines);
            await StartAsync(pod, [.. image, .. lines.Where(line => line.StartsWith("ETCD_"))]);
            (await RunAsync(pod, "get a")).ShouldBe("a\nkept");
        }
    }

    [SkippableFact]
    public async Task Kamaji_adds_root_by_certificate_and_starts_an_emptied_pod_with_the_same_flags()
    {
        string[] flags =
        [
            .. await UseTlsAsync(), $"--initial-cluster={Members(3)}", "--initial-cluster-state=new", "--initial-cluster-token=chart",
            "--auto-compaction-mode=periodic", "--auto-compaction-retention=5m", "--quota-backend-bytes=8589934592",
        ];
        for (var pod = 1; pod <= 3; pod++) await StartAsync(pod, flags);
        await RunAsync(1, "user add root --no-password", "role add root", "user grant-role root root", "auth enable", "put a kept");

        await RunAsync(3, "get a");
        await EmptyAsync(2);
        await StartAsync(2, flags);

        (await RunAsync(2, "defrag", "get a")).ShouldBe("a\nkept");
    }

    [SkippableFact]
    public async Task Kubeadm_grows_from_one_member_through_learners_and_replaces_one()
    {
        string[] flags = [.. await UseTlsAsync(), "--feature-gates=InitialCorruptCheck=true", "--watch-progress-notify-interval=5s"];
        await StartAsync(1, [.. flags, $"--initial-cluster={Members(1)}"]);
        (await RunAsync(1, "endpoint status -w json")).ShouldMatch("dbSize.:[1-9]");
        await RunAsync(1, "put a kept");
        await JoinAsync(2);
        await JoinAsync(3);

        await ChangeAsync($"member remove {await FindIdAsync(3)}");
        await EmptyAsync(3);
        await JoinAsync(3);
        await StartAsync(1, [.. flags, $"--initial-cluster={Members(1)}"]);

        (await RunAsync(1, "member list")).Split('\n').Count(line => line.Contains(", started,") && line.EndsWith("false")).ShouldBe(3);

        async Task JoinAsync(int pod)
        {
            await ChangeAsync($"member add e{pod} --learner --peer-urls={Peer(pod)}");
            await StartAsync(pod, [.. flags, $"--initial-cluster={Members(pod)}", "--initial-cluster-state=existing"]);
            (await RunAsync(pod, "get a")).ShouldBe("a\nkept");
            await ChangeAsync($"member promote {await FindIdAsync(pod)}");
        }
    }

    private string Peer(int pod) => $"{_scheme}://{FreePorts.Peer(_port, pod)}";

    private string Client(int pod) => $"{_scheme}://{FreePorts.Client(_port, pod)}";

    private string Members(int count) => string.Join(',', Enumerable.Range(1, count).Select(pod => $"e{pod}={Peer(pod)}"));

    /// <summary>All pods share one certificate, whose name is not that of a member or a user.</summary>
    private async Task<IEnumerable<string>> UseTlsAsync()
    {
        var at = $"{_folder.Path}/certs";
        await CliProcess.SucceedAsync("certs", "pods=127.0.0.1", "--dir", at);
        (_scheme, _credentials) = ("https", [$"--cacert={at}/ca.crt", $"--cert={at}/user-root.crt", $"--key={at}/user-root.key"]);
        string[] flags = ["client-cert-auth=true", $"trusted-ca-file={at}/ca.crt", $"cert-file={at}/pods.crt", $"key-file={at}/pods.key"];
        return flags.SelectMany(flag => new[] { $"--{flag}", $"--peer-{flag}" });
    }

    /// <summary>Starts or restarts a pod with flags and variables.</summary>
    private async Task<CliProcess> StartAsync(int pod, string[] settings)
    {
        Skip.If(CliProcess.Find("etcdctl") is null, "etcdctl is not installed.");
        if (_pods.Remove(pod, out var running)) await running.DisposeAsync();
        return _pods[pod] = new WithVariables([.. settings.Where(setting => setting[0] != '-')]).Start(
        [
            "etcd", $"--name=e{pod}", $"--data-dir={_folder.Path}/{pod}", $"--listen-peer-urls={Peer(pod)}", "--election-timeout=3000",
            $"--initial-advertise-peer-urls={Peer(pod)}", $"--listen-client-urls={Client(pod)}", $"--advertise-client-urls={Client(pod)}",
            .. settings.Where(setting => setting[0] == '-'),
        ]);
    }

    private async Task EmptyAsync(int pod)
    {
        await _pods[pod].DisposeAsync();
        Directory.Delete($"{_folder.Path}/{pod}", recursive: true);
    }

    private async Task<string> FindIdAsync(int pod) =>
        (await RunAsync(1, "member list")).Split('\n').Single(line => line.Contains(Peer(pod))).Split(',')[0];

    private async Task<string> ChangeAsync(string words)
    {
        await RunAsync(1);
        return (await MemberChange.RunAsync(() => StartEtcdctl(1, words))).Output;
    }

    private CliProcess StartEtcdctl(int pod, string words) => CliProcess.StartProgram(
        "etcdctl", ["--endpoints", Client(pod), "--dial-timeout=30s", "--command-timeout=30s", .. _credentials, .. words.Split(' ')]);

    /// <summary>Waits until the pod answers a read, runs each command once, and returns the last output.</summary>
    private async Task<string> RunAsync(int pod, params string[] commands)
    {
        await Poll.UntilAsync(
            $"pod {pod} has a quorum",
            async () => Poll.IsReady(await CliProcess.RunAsync(StartEtcdctl(pod, "get a")), "deadline exceeded|code = Unavailable"),
            () => string.Join('\n', _pods));
        var output = "";
        foreach (var words in commands) output = (await StartEtcdctl(pod, words).ShouldSucceedAsync()).Output;
        return output;
    }
}
