using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Platform.Certificates;

namespace ActorQuorum.EndToEnd.Tests.Settings;

/// <summary>A cluster after all steps of the security guide: two authorities, allowed names, revocation lists and users.</summary>
[Trait("Length", "medium")]
public sealed class StrictTlsClusterTests : IDisposable
{
    private static readonly DateTimeOffset s_start = DateTimeOffset.UtcNow.AddDays(-1);
    private static readonly DateTimeOffset s_end = s_start.AddDays(100);

    private readonly ScratchFolder _folder = new();
    private readonly int _port = FreePorts.BasePort();
    private readonly DevelopmentCertificateAuthority _members = DevelopmentCertificateAuthority.Create("members", s_start, s_end);
    private readonly DevelopmentCertificateAuthority _clients = DevelopmentCertificateAuthority.Create("clients", s_start, s_end);
    private readonly Dictionary<string, byte[]> _serials = [];

    public StrictTlsClusterTests()
    {
        _folder.Write("members.crt", _members.Certificate.ExportCertificatePem());
        _folder.Write("clients.crt", _clients.Certificate.ExportCertificatePem());
        Save("root", _clients.IssueForUser("root", s_start, s_end));
        WriteList("members.crl", _members);
        WriteList("clients.crl", _clients);
    }

    public void Dispose()
    {
        _members.Dispose();
        _clients.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_member_joins_and_is_probed_and_scraped_but_cannot_use_keys()
    {
        await using var first = await StartAsync(1);
        Save("other", _members.IssueForNode("root", ["127.0.0.1"], s_start, s_end));
        (await CliProcess.RunAsync(As("other", "health"))).ExitCode.ShouldBe(0);
        (await CliProcess.RunAsync(As("other", "put", "key", "2", "--timeout", "2s"))).ExitCode.ShouldNotBe(0);
        await CliProcess.SucceedAsync(As("root", "user", "add", "root", "--no-password"));
        await CliProcess.SucceedAsync(As("root", "user", "grant-role", "root", "root"));
        await CliProcess.SucceedAsync(As("root", "auth", "enable"));

        await using var second = await JoinAsync();

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var metrics = await http.GetStringAsync(new Uri($"http://{FreePorts.Client(_port, 4)}/metrics"));
        metrics.Split('\n').Count(line => line.StartsWith("actorquorum_certificate_expiry_seconds{", StringComparison.Ordinal)).ShouldBe(4);
    }

    [Fact]
    public async Task A_revocation_ends_the_open_connections_of_a_client_and_of_a_member()
    {
        await using var first = await StartAsync(1);
        await using var second = await JoinAsync();
        await using var watch = CliProcess.Start(As("root", "watch", "key", "--rev", "1"));
        await watch.WaitForOutputAsync("key");

        WriteList("clients.crl", _clients, revoked: "root");
        await first.WaitForOutputAsync("closed a connection from 127.0.0.1: its certificate is revoked");
        WriteList("members.crl", _members, revoked: "n2");

        // Each member dials again only after it has lost its connection.
        await first.WaitForOutputAsync("the TLS handshake failed (its certificate is revoked");
    }

    [Fact]
    public async Task A_strict_check_refuses_the_list_of_another_authority()
    {
        WriteList("members.crl", _clients);

        var check = await CliProcess.RunAsync("config", "check", "--strict", "-c", Configure(1));

        check.ExitCode.ShouldBe(2);
        check.Errors.ShouldContain("which no CA in akka.remote.socket.tls.authority.path has signed");
    }

    private string PathOf(string name) => Path.Combine(_folder.Path, name).Replace('\\', '/');

    private string[] As(string user, params string[] command) =>
    [
        .. command, "--endpoints", FreePorts.Client(_port, 1), "--cacert", PathOf("members.crt"),
        "--cert", PathOf($"{user}.pem"), "--key", PathOf($"{user}.pem"),
    ];

    private async Task<CliProcess> JoinAsync()
    {
        await CliProcess.SucceedAsync(As("root", "put", "key", "1"));
        await CliProcess.SucceedAsync(As("root", "member", "add", $"n2={FreePorts.Peer(_port, 2)},{FreePorts.Client(_port, 2)}"));
        return await StartAsync(2, "--join", FreePorts.Client(_port, 1));
    }

    private async Task<CliProcess> StartAsync(int number, params string[] options)
    {
        var file = Configure(number);
        var node = CliProcess.Start(["run", "-c", file, .. options]);
        try
        {
            await node.WaitForOutputAsync("serving clients");
            await Poll.UntilAsync(
                "it is ready", async () => (await CliProcess.RunAsync("health", "-c", file)).ExitCode == 0, node.ToString);
            return node;
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }

    private string Configure(int number)
    {
        var name = $"n{number}";
        Save(name, _members.IssueForNode(name, ["127.0.0.1"], s_start, s_end));
        var members = Enumerable.Range(1, number)
            .Select(each => $"n{each} {{ peer = \"{FreePorts.Peer(_port, each)}\", client = \"{FreePorts.Client(_port, each)}\" }}");
        return _folder.Write($"{name}.conf", $$"""
            {{RealCluster.SteadyLeader}}
            {{RealCluster.NodeConfig(name, PathOf(name))}}
            actorquorum.cluster { id = strict, members { {{string.Join(", ", members)}} } }
            actorquorum.server.monitoring-listen = ["{{FreePorts.Client(_port, number + 2)}}"]
            actorquorum.server.tls {
              certificate = "{{PathOf(name)}}.pem", client-certificates = required, allowed-common-names = [root]
              authority = "{{PathOf("clients.crt")}}", revocation-list = "{{PathOf("clients.crl")}}"
            }
            akka.remote.socket.tls {
              enabled = on, certificate.path = "{{PathOf(name)}}.pem"
              authority.path = "{{PathOf("members.crt")}}", revocation-list = "{{PathOf("members.crl")}}"
            }
            """);
    }

    private void Save(string name, X509Certificate2 issued)
    {
        using var certificate = issued;
        using var key = certificate.GetECDsaPrivateKey()!;
        _folder.Write($"{name}.pem", $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}");
        _serials[name] = certificate.SerialNumberBytes.ToArray();
    }

    private void WriteList(string file, DevelopmentCertificateAuthority signer, string? revoked = null)
    {
        var list = new CertificateRevocationListBuilder();
        if (revoked is not null) list.AddEntry(_serials[revoked]);
        File.WriteAllBytes(PathOf(file), list.Build(signer.Certificate, crlNumber: 1, s_end, HashAlgorithmName.SHA256));
    }
}
