using System.Security.Cryptography;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Kubernetes;

/// <summary>
/// A real kube-apiserver on loopback, and kubectl for it. No kubelet runs, and controllers only on request, so objects are merely validated
/// and stored. Tests that use it have the trait <c>Length=long</c>.
/// </summary>
internal sealed class KubeApiServer : IAsyncDisposable
{
    public const string SkipReason = "kube-apiserver and kubectl (conda-forge: kubernetes-server, kubernetes-client) are not on the PATH.";

    private static readonly string? Server = CliProcess.Find("kube-apiserver");
    private static readonly string? Kubectl = CliProcess.Find("kubectl");

    private readonly ScratchFolder _folder = new();
    private readonly int _port = FreePorts.BasePort() + 1;
    private readonly string _tokens;
    private readonly string _signingKey;
    private readonly string _kubeConfig;
    private CliProcess? _process;

    public KubeApiServer()
    {
        var token = RandomNumberGenerator.GetHexString(32);
        using var key = RSA.Create(2048);
        _tokens = _folder.Write("tokens.csv", $"{token},admin,admin,system:masters\n");
        _signingKey = _folder.Write("accounts.key", key.ExportRSAPrivateKeyPem());
        _kubeConfig = _folder.Write(
            "kubeconfig",
            $$"""
            apiVersion: v1
            kind: Config
            current-context: test
            clusters: [ { name: test, cluster: { server: "https://127.0.0.1:{{_port}}", certificate-authority: certs/apiserver.crt } } ]
            users: [ { name: admin, user: { token: "{{token}}" } } ]
            contexts: [ { name: test, context: { cluster: test, user: admin } } ]
            """);
    }

    public static bool IsInstalled => Server is not null && Kubectl is not null;

    public string[] KubectlOptions => [$"--kubeconfig={_kubeConfig}", $"--cache-dir={Path.Combine(_folder.Path, "cache")}"];

    /// <summary>Starts the server, and waits until it is ready and has its default namespace. It can start again after a stop.</summary>
    /// <param name="etcdEndpoints">The client addresses of the store, as <c>host:port</c> separated by commas.</param>
    /// <param name="options">More options for kube-apiserver.</param>
    public async Task StartAsync(string etcdEndpoints, params string[] options)
    {
        // Without the reconciler, the server accepts a loopback address to advertise, and does not look for another interface.
        _process = CliProcess.StartProgram(
            Server!,
            [
                $"--etcd-servers={string.Join(',', etcdEndpoints.Split(',').Select(address => $"http://{address}"))}",
                "--bind-address=127.0.0.1", $"--secure-port={_port}", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
                $"--cert-dir={Path.Combine(_folder.Path, "certs")}", $"--token-auth-file={_tokens}", "--authorization-mode=RBAC",
                $"--service-account-key-file={_signingKey}", $"--service-account-signing-key-file={_signingKey}",
                $"--service-account-issuer=https://127.0.0.1:{_port}", "--service-cluster-ip-range=10.96.0.0/24",
                .. options,
            ]);
        await Poll.UntilAsync(
            "kube-apiserver listens", () => _process.HasExited || _process.HasPrinted("Serving securely"), ToString);
        await WaitForAsync("get", "--raw", "/readyz");
        await WaitForAsync("get", "namespace", "default");
    }

    public async Task StopAsync()
    {
        if (_process is not null) await _process.DisposeAsync();
    }

    /// <summary>Runs kubectl, requires it to succeed, and returns its output.</summary>
    public async Task<string> KubectlAsync(params string[] arguments)
    {
        var kubectl = await CliProcess.RunAsync(StartKubectl(arguments));
        kubectl.ExitCode.ShouldBe(0, kubectl.ToString());
        return kubectl.Output;
    }

    public CliProcess StartKubectl(params string[] arguments) => CliProcess.StartProgram(Kubectl!, [.. KubectlOptions, .. arguments]);

    /// <summary>Starts kube-controller-manager, which comes with the server.</summary>
    public CliProcess StartControllers(string names) => CliProcess.StartProgram(
        Path.Combine(Path.GetDirectoryName(Server)!, "kube-controller-manager"),
        $"--kubeconfig={_kubeConfig}", $"--controllers={names}", "--leader-elect=false", "--secure-port=0");

    public override string ToString() => _process?.ToString() ?? "kube-apiserver was not started";

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _folder.Dispose();
    }

    private Task WaitForAsync(params string[] arguments) => Poll.UntilAsync(
        $"kubectl {string.Join(' ', arguments)} succeeds",
        async () => _process!.HasExited
            ? throw new InvalidOperationException($"kube-apiserver has stopped. {this}")
            : Poll.IsReady(await CliProcess.RunAsync(StartKubectl(arguments)), "readyz check failed|NotFound"),
        ToString);
}
