using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Client;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.EndToEnd.Tests.Problems.Fixtures;
using ActorQuorum.Platform;
using dotnet_etcd;
using Grpc.Core;
using Grpc.Net.Client.Configuration;

namespace ActorQuorum.EndToEnd.Tests.Clients;

/// <summary>Clients that know all members lose no call to a drained or removed one, and operators can still reach that member.</summary>
public sealed class DrainedMemberTests : IAsyncLifetime
{
    private const int Puts = 30;

    private readonly List<Machine> _machines = [];
    private bool _usesTls;

    private RealCluster Cluster { get; } = new(3, RealCluster.SteadyLeader);

    private Machine Drained => _machines[0];

    private string[] Urls => [.. Cluster.Nodes.Select(node => $"{(_usesTls ? "https" : "http")}://{node.ClientAddress}")];

    private string? Ca => FindTlsFile("ca.crt");

    private string? Certificate => FindTlsFile("user-root.crt");

    private string? Key => FindTlsFile("user-root.key");

    private string[] TlsFlags => _usesTls ? ["--cacert", Ca!, "--cert", Certificate!, "--key", Key!] : [];

    [SkippableFact]
    public Task Clients_leave_a_removed_member() => Clients_leave_and_operators_stay("pick_first", usesTls: false, isRemoved: true);

    [SkippableTheory]
    [Trait("Length", "medium")]
    [InlineData("pick_first", true, false)]
    [InlineData("round_robin", false, false)]
    [InlineData("round_robin", true, true)]
    public async Task Clients_leave_and_operators_stay(string policy, bool usesTls, bool isRemoved)
    {
        await StartAsync(usesTls);
        await using var python = StartPython(Cluster.Endpoints, policy);
        using var client = new QuorumClient(new QuorumClientOptions
        {
            Endpoints = [.. Urls], AuthorityFile = Ca, CertificateFile = Certificate, KeyFile = Key, PrefersLeader = false,
        });
        await RunAsync(python, "put before");
        await client.Store.PutAsync("before", "");

        await DrainAsync(isRemoved);

        await using (var script = StartPython(Drained.Member.ClientAddress, policy)) await RunAsync(script, "status");
        var revision = await GetRevisionAsync();
        await RunAsync(python, "put after");
        (await GetRevisionAsync()).ShouldBe(revision + Puts, "each put is applied once");
        using var dotnetEtcd = CreateDotnetEtcd();
        for (var number = 0; number < Puts; number++)
        {
            await client.Store.PutAsync("ours", "");
            await dotnetEtcd.PutAsync("dotnet-etcd", "");
            await RunEtcdctlAsync(string.Join(',', Urls), "put", "go", "value");
        }

        // These tools share their address with the Python client, whose connections the member now closes.
        await RunEtcdctlAsync(Urls[0], "endpoint", "status");
        var status = await CliProcess.RunAsync(["status", "--endpoints", Urls[0], .. TlsFlags]);
        status.HasPrinted(Drained.Node.Actors.View.DrainReason!.Remedy).ShouldBeTrue(status.ToString());
        foreach (var page in new[] { "livez", "metrics", "" })
        {
            await CliProcess.StartProgram(
                "curl", ["-fsS", "--noproxy", "*", "--http2-prior-knowledge", .. TlsFlags, $"{Urls[0]}/{page}"]).ShouldSucceedAsync();
        }
    }

    [SkippableTheory]
    [Trait("Length", "medium")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_client_skips_a_drained_member_and_can_use_it_once_it_has_returned(bool usesTls)
    {
        await StartAsync(usesTls);
        await DrainAsync(isRemoved: false);
        await using (var python = StartPython(Cluster.Endpoints, "pick_first")) await RunAsync(python, "put drained");

        Drained.Disk.RemoveOtherFiles();

        await Poll.UntilAsync("n1 returns", () => Drained.Node.Actors.View.DrainReason is null, () => Drained.Log);
        await using (var python = StartPython(Drained.Member.ClientAddress, "pick_first")) await RunAsync(python, "put returned");
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var machine in _machines) await machine.DisposeAsync();
        await Cluster.DisposeAsync();
    }

    private static async Task RunAsync(CliProcess python, string command)
    {
        python.Type(command);
        await python.WaitForOutputAsync($"finished {command}");
        python.Output.ShouldNotContain("failed:", customMessage: python.Output);
    }

    private string? FindTlsFile(string name) => _usesTls ? Path.Combine(Cluster.Folder, "certs", name) : null;

    private async Task StartAsync(bool usesTls)
    {
        Skip.IfNot(Directory.Exists("/usr/lib/python3/dist-packages/grpc"), "python3-grpcio (Debian's package) is not installed.");
        Skip.If(CliProcess.Find("etcdctl") is null, "etcdctl is not installed.");
        _usesTls = usesTls;
        if (usesTls)
        {
            var config = Path.Combine(Cluster.Folder, "cluster.conf");
            var output = (await CliProcess.SucceedAsync("certs", "-c", config, "--dir", FindTlsFile("")!, "--user", "root")).Output;
            var start = output.IndexOf("actorquorum.server.tls", StringComparison.Ordinal);
            await File.AppendAllTextAsync(config, output[start..output.IndexOf("Clients need", StringComparison.Ordinal)]);
        }

        _machines.AddRange(Cluster.Nodes.Select(node => new Machine(node)));
        foreach (var machine in _machines) await machine.StartAsync();
        await Poll.UntilAsync(
            "all members vote",
            () => _machines.All(machine => machine.Node.Status is { CanVote: true, FeatureLevel: FeatureLevel.Current }));
    }

    private async Task DrainAsync(bool isRemoved)
    {
        if (isRemoved) await CliProcess.SucceedAsync(["member", "remove", "n1", "--endpoints", Urls[1], .. TlsFlags]);
        else Drained.Disk.Fill(freeBytes: 32 << 20);
        await Poll.UntilAsync(
            "n1 is drained, and another member leads",
            () => Drained.Node.Actors.View.DrainReason is not null && _machines.Skip(1).Any(machine => machine.Node.IsLeader),
            () => Drained.Log);
    }

    private async Task<long> GetRevisionAsync()
    {
        await _machines[1].Store.GetAsync("any");
        return _machines[1].Node.Status.Revision;
    }

    private CliProcess StartPython(string endpoints, string policy) => CliProcess.StartProgram(
        "/usr/bin/python3",
        new[] { Path.Combine(AppContext.BaseDirectory, "Clients", "python3-grpc.py"), endpoints, policy, Ca, Certificate, Key }
            .OfType<string>());

    private Task<CliProcess> RunEtcdctlAsync(string endpoints, params string[] words) => CliProcess.StartProgram(
        "etcdctl", ["--endpoints", endpoints, "--dial-timeout=30s", "--command-timeout=30s", .. TlsFlags, .. words]).ShouldSucceedAsync();

    private EtcdClient CreateDotnetEtcd() => new(string.Join(',', Urls), serverName: "127.0.0.1", configureChannelOptions: options =>
    {
        // Grpc.Net.Client keeps every address that accepts TCP connections, so it needs the retries that the manual advises.
        options.ServiceConfig!.RetryThrottling = null;
        options.MaxRetryAttempts = null;
        options.ServiceConfig.MethodConfigs[0] = new()
        {
            Names = { MethodName.Default },
            RetryPolicy = new()
            {
                MaxAttempts = 20,
                InitialBackoff = TimeSpan.FromMilliseconds(20),
                MaxBackoff = TimeSpan.FromSeconds(1),
                BackoffMultiplier = 1.5,
                RetryableStatusCodes = { StatusCode.Unavailable },
            },
        };
        options.Credentials = _usesTls ? ChannelCredentials.SecureSsl : ChannelCredentials.Insecure;
        if (!_usesTls) return;
        ((SocketsHttpHandler)options.HttpHandler!).SslOptions = new()
        {
            ClientCertificates = [X509Certificate2.CreateFromPemFile(Certificate!, Key)],
            CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
                CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(Ca!) },
            },
        };
    });
}
