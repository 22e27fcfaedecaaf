using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Platform.Certificates;

namespace ActorQuorum.EndToEnd.Tests.Settings;

/// <summary>Starts a node with the flags of a hardened etcd manifest, and checks both of its ports with <c>openssl s_client</c>.</summary>
public sealed class HardenedTlsTests : IDisposable
{
    private const string Allowed = "ECDHE-ECDSA-AES256-GCM-SHA384";

    private static readonly DateTimeOffset s_now = DateTimeOffset.UtcNow;

    private readonly ScratchFolder _folder = new();
    private readonly int _port = FreePorts.BasePort();
    private readonly DevelopmentCertificateAuthority _authority = DevelopmentCertificateAuthority.Create(
        "test", s_now.AddDays(-2), s_now.AddDays(2));
    private readonly CertificateRevocationListBuilder _revoked = new();

    private string[] Ports => [FreePorts.Client(_port, 1), FreePorts.Peer(_port, 1)];

    public void Dispose()
    {
        _authority.Dispose();
        _folder.Dispose();
    }

    [SkippableFact]
    public async Task The_lowest_version_is_enforced()
    {
        await using var node = await StartAsync("--tls-min-version=TLS1.3");

        foreach (var port in Ports)
        {
            (await ConnectAsync(port, "n1", "-tls1_3")).ShouldContain("New, TLSv1.3");
            (await ConnectAsync(port, "n1", "-tls1_2")).ShouldContain("Cipher is (NONE)");
        }
    }

    [SkippableFact]
    public async Task Only_the_listed_suites_are_accepted_below_the_newest_version()
    {
        await using var node = await StartAsync(
            "--tls-min-version=TLS1.2", "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305");

        foreach (var port in Ports)
        {
            (await ConnectAsync(port, "n1", "-tls1_2", "-cipher", Allowed)).ShouldContain($"Cipher is {Allowed}");
            (await ConnectAsync(port, "n1", "-tls1_2", "-cipher", $"ALL:!{Allowed}")).ShouldContain("Cipher is (NONE)");
            (await ConnectAsync(port, "n1", "-tls1_3")).ShouldContain("New, TLSv1.3");
        }
    }

    [SkippableTheory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Revoked_certificates_and_other_names_are_refused(int side)
    {
        Issue("stranger", "stranger.test");
        Revoke(Issue("n1", "n1.test", file: "revoked"));
        await using var node = await StartAsync(
            $"--client-crl-file={PathOf("two.der")}", "--client-cert-allowed-hostname=n1.test",
            $"--peer-crl-file={PathOf("list.crl")}", "--peer-cert-allowed-cn=n1,n2");

        // Each refusal of a host is logged only once in a while, so the two come from different addresses.
        var accepted = await ConnectAsync(Ports[side], "n1", "-tls1_2");
        await ConnectAsync(Ports[side], "revoked", "-tls1_2", "-bind", "127.0.0.2:0");
        await node.WaitForOutputAsync("its certificate is revoked");
        await ConnectAsync(Ports[side], "stranger", "-tls1_2", "-bind", "127.0.0.3:0");
        await node.WaitForOutputAsync("its certificate has no name from");

        accepted.ShouldContain("New, TLSv1.2");
        node.Output.Split('\n').Count(line => line.Contains("its certificate", StringComparison.Ordinal)).ShouldBe(2);
    }

    private string PathOf(string name) => Path.Combine(_folder.Path, name);

    private byte[] Issue(string name, string host, string? file = null)
    {
        using var certificate = _authority.IssueForNode(name, ["127.0.0.1", host], s_now.AddDays(-1), s_now.AddDays(1));
        using var key = certificate.GetECDsaPrivateKey()!;
        _folder.Write($"{file ?? name}.pem", $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}");
        return certificate.SerialNumberBytes.ToArray();
    }

    private void Revoke(byte[] serialNumber)
    {
        _revoked.AddEntry(serialNumber);
        var list = _revoked.Build(_authority.Certificate, crlNumber: 1, s_now.AddDays(1), HashAlgorithmName.SHA256);
        var empty = new CertificateRevocationListBuilder().Build(_authority.Certificate, 0, s_now.AddDays(1), HashAlgorithmName.SHA256);
        _folder.Write("list.crl", PemEncoding.WriteString("X509 CRL", list));
        File.WriteAllBytes(PathOf("two.der"), [.. empty, .. list]);
    }

    private async Task<CliProcess> StartAsync(params string[] flags)
    {
        Skip.If(!OperatingSystem.IsLinux() || CliProcess.Find("openssl") is null, "It needs Linux and openssl.");
        Issue("n1", "n1.test");
        var (own, authority) = (PathOf("n1.pem"), _folder.Write("ca.crt", _authority.Certificate.ExportCertificatePem()));
        var (client, peer) = ($"https://{Ports[0]}", $"https://{Ports[1]}");
        var node = CliProcess.Start(
        [
            "etcd", "--name=n1", $"--data-dir={PathOf("data")}", $"--listen-client-urls={client}", $"--advertise-client-urls={client}",
            $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}", $"--initial-cluster=n1={peer}",
            $"--cert-file={own}", $"--key-file={own}", $"--trusted-ca-file={authority}", "--client-cert-auth",
            $"--peer-cert-file={own}", $"--peer-key-file={own}", $"--peer-trusted-ca-file={authority}", .. flags,
        ]);
        await node.WaitForOutputAsync("serving clients");
        return node;
    }

    private async Task<string> ConnectAsync(string address, string certificate, params string[] options)
    {
        await using var client = CliProcess.StartProgram(
            "openssl", ["s_client", "-connect", address, "-CAfile", PathOf("ca.crt"), "-cert", PathOf($"{certificate}.pem"), .. options]);
        client.CloseInput();
        await client.WaitForExitAsync();
        return client.Output;
    }
}
