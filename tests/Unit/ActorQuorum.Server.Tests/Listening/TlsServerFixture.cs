using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Configuration;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Server.Tests.Http;
using ActorQuorum.Tls;

namespace ActorQuorum.Server.Tests.Listening;

/// <summary>A server with TLS on a free port, with its files and its log.</summary>
internal sealed class TlsServerFixture : IAsyncDisposable
{
    private readonly ScratchFolder _directory = ScratchFolder.InTemp();

    public static DateTimeOffset Start { get; } = DateTimeOffset.UtcNow.AddHours(-1);

    public static DateTimeOffset End { get; } = DateTimeOffset.UtcNow.AddHours(1);

    public FakeNode Node { get; } = new();

    public DevelopmentCertificateAuthority Authority { get; } = DevelopmentCertificateAuthority.Create(
        "ours", Start.AddDays(-7), End.AddDays(7));

    public RecordingLoggers Log { get; } = new();

    public ManualTime Time { get; } = new();

    public EtcdServer Server { get; private set; } = null!;

    public string Certificate => _directory.GetPath("n1.pem");

    public static async Task<TlsServerFixture> OpenAsync(ClientCertificates mode = ClientCertificates.Off, bool allowsPlain = false)
    {
        var fixture = new TlsServerFixture();
        using var certificate = fixture.Authority.IssueForNode("n1", ["127.0.0.1"], Start, End);
        fixture.Replace(certificate);
        var authority = fixture._directory.GetPath("ca.crt");
        await File.WriteAllTextAsync(authority, fixture.Authority.Certificate.ExportCertificatePem());
        var tls = new ServerTlsOptions
        {
            Certificate = fixture.Certificate, ClientCertificates = mode, Authority = mode == ClientCertificates.Off ? null : authority,
            AllowsPlain = allowsPlain,
        };
        fixture.Server = await ServerFixture.StartAsync(
            fixture.Node, "127.0.0.1:0", time: fixture.Time, server: new() { Tls = tls }, log: fixture.Log);
        return fixture;
    }

    public void Replace(X509Certificate2 certificate)
    {
        using var key = certificate.GetECDsaPrivateKey()!;
        File.WriteAllText(Certificate, $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}");
    }

    /// <summary>Options for a client that trusts the rig's certificate authority.</summary>
    public SslClientAuthenticationOptions CreateClientOptions(X509Certificate2? clientCertificate = null) => new()
    {
        CertificateChainPolicy = CertificateFile.CreatePolicy([Authority.Certificate]),
        ClientCertificateContext = clientCertificate?.ToContext(),
    };

    public WireClient Grpc(X509Certificate2? clientCertificate = null) => new(Server.Address, CreateClientOptions(clientCertificate));

    public JsonClient Json(X509Certificate2? clientCertificate = null) => new(Server.Address, CreateClientOptions(clientCertificate));

    public async ValueTask DisposeAsync()
    {
        await Server.DisposeAsync();
        Authority.Dispose();
        _directory.Dispose();
    }
}
