using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Tls;

namespace ActorQuorum.Tests.Platform;

/// <summary>Loads CA files, CRLs and keys that openssl has made.</summary>
public sealed class OpenSslFileTests : IDisposable
{
    private const string Server = "subjectAltName=IP:127.0.0.1";
    private const string Delta = "2.5.29.27=critical,ASN1:INTEGER:1";
    private const string Partition = "issuingDistributionPoint=critical,@point\n[point]\nfullname=URI:http://ca.invalid/";
    private const string First = Partition + "1";
    private const string Second = Partition + "2";
    private const string Indirect = First + "\nindirectCRL=TRUE";

    private readonly OpenSsl _files = new();

    public void Dispose() => _files.Dispose();

    [SkippableTheory]
    [InlineData("cluster.crt", "cluster", Server, null)]
    [InlineData("cluster.crt", "below", Server, null)]
    [InlineData("root.crt", "sister", Server, null)]
    [InlineData("cluster.crt", "sister", Server, "not signed")]
    [InlineData("cluster.crt", "namesake", Server, "not signed")]
    [InlineData("cluster.crt", "user", Server, "not signed")]
    [InlineData("cluster.crt", "cluster", "extendedKeyUsage=clientAuth", "a user certificate")]
    [InlineData("cluster.crt", "cluster", "subjectAltName=DNS:n1.forbidden.test", "not signed")]
    [InlineData("expired.crt", "expired", Server, "its certificate")]
    [InlineData("member.crt", "cluster", Server, "not signed")]
    public async Task Each_CA_in_the_file_is_an_anchor_for_its_own_valid_certificates(
        string trusted, string issuer, string extensions, string? rejection)
    {
        await _files.CreateRootAsync("root");
        await _files.IssueAsync("cluster", "root", $"{OpenSsl.Authority}\nnameConstraints=critical,excluded;DNS:.forbidden.test");
        await (issuer switch
        {
            "below" => _files.IssueAsync(issuer, "cluster", OpenSsl.Authority),
            "sister" => _files.IssueAsync(issuer, "root", OpenSsl.Authority),
            "namesake" => _files.IssueAsync(issuer, "root", OpenSsl.Authority, commonName: "cluster"),
            "user" => _files.IssueAsync(issuer, "cluster"),
            "expired" => _files.IssueAsync(issuer, "root", OpenSsl.Authority, days: -1),
            _ => Task.CompletedTask,
        });
        await _files.IssueAsync("member", issuer, extensions);
        using var port = Open("member.pem", trusted);

        var refusal = Judge(port, "member.pem");

        if (rejection is null) refusal.ShouldBeNull();
        else refusal.ShouldNotBeNull().ShouldContain(rejection);
        if (issuer != "expired") port.Faults.Any().ShouldBe(rejection is not null);
    }

    [SkippableFact]
    public async Task A_forged_signature_does_not_reach_an_intermediate_anchor()
    {
        await _files.CreateRootAsync("root");
        await _files.IssueAsync("cluster", "root", OpenSsl.Authority);
        await _files.IssueAsync("member", "cluster", Server);
        using var port = Open("member.pem", "cluster.crt");
        var bytes = port.Loaded.Certificate.TargetCertificate.RawData;
        bytes[^1] ^= 1;
        using var forged = X509CertificateLoader.LoadCertificate(bytes);

        port.Loaded.ValidateMember(forged, null).Rejection.ShouldNotBeNull().ShouldContain("not signed");
    }

    [SkippableFact]
    public async Task A_member_can_present_another_edition_of_the_anchor()
    {
        await _files.CreateRootAsync("root");
        await _files.IssueAsync("cluster", "root", OpenSsl.Authority);
        await _files.RunAsync("x509 -req -in cluster.csr -days 99 -CA root.crt -CAkey root.key -extfile extensions -out renewed.crt");
        await _files.IssueAsync("member", "cluster", Server);
        using var port = Open("member.pem", "renewed.crt");

        Judge(port, "member.pem").ShouldBeNull();
    }

    /// <summary>The earlier CRL revokes the member, and the later one does not. The node restarts between them.</summary>
    [SkippableTheory]
    [InlineData("", "")]
    [InlineData("", "1.2.3.4=critical,ASN1:NULL")]
    [InlineData(First, First)]
    [InlineData(First, Second)]
    [InlineData(Indirect, "")]
    [InlineData(Delta, "")]
    public async Task No_later_CRL_readmits_a_certificate_but_the_documented_reset_does(string earlier, string later)
    {
        await CreateMemberAsync();
        await _files.IssueAsync("revoked", "ca", Server);
        await _files.CreateListAsync("list", minute: 1, earlier, "1002");
        Open("member.pem", "ca.crt", "list").Dispose();
        await _files.CreateListAsync("list", minute: 2, later, "2002");

        using var port = Open("member.pem", "ca.crt", "list");
        File.Delete(_files.GetPath("revoked-members"));
        using var reset = Open("member.pem", "ca.crt", "list");

        Judge(port, "revoked.pem").ShouldNotBeNull().ShouldContain("a revocation is permanent");
        port.Faults.ShouldBeEmpty();
        Judge(reset, "revoked.pem").ShouldBeNull();
    }

    [SkippableTheory]
    [InlineData("", Delta)]
    [InlineData(First, Second)]
    public async Task A_file_with_all_parts_enforces_them_and_is_renewed_without_a_problem(string one, string other)
    {
        await CreateMemberAsync();
        await _files.IssueAsync("revoked", "ca", Server);
        for (var minute = 1; minute <= 2; minute++)
        {
            await _files.CreateListAsync("one", minute, one, $"200{minute}");
            await _files.CreateListAsync("other", minute, other, "1002");
            _files.Join("list", "one", "other");

            using var port = Open("member.pem", "ca.crt", "list");

            Judge(port, "revoked.pem").ShouldNotBeNull().ShouldContain("revoked");
            port.Faults.ShouldBeEmpty();
        }
    }

    [SkippableFact]
    public async Task A_CA_of_the_same_name_does_not_hide_an_outdated_base_CRL()
    {
        await _files.CreateRootAsync("ca");
        await _files.CreateListAsync("other", minute: 1, "2.5.29.20=ASN1:INTEGER:5", "2002");
        _files.Join("former.crt", "ca.crt");
        await CreateMemberAsync();
        await _files.CreateListAsync("base", minute: 1, "2.5.29.20=ASN1:INTEGER:1", "2001");
        await _files.CreateListAsync("delta", minute: 3, "2.5.29.27=critical,ASN1:INTEGER:3", "2003");
        _files.Join("list", "base", "other", "delta");
        _files.Join("both.crt", "ca.crt", "former.crt");

        using var port = Open("member.pem", "both.crt", "list");

        port.Faults.ShouldHaveSingleItem().Description.ShouldContain("without its base CRL");
    }

    [SkippableTheory]
    [InlineData(First)]
    [InlineData(Partition + "delta")]
    public async Task Another_partition_does_not_hide_an_outdated_base_CRL(string deltaPoint)
    {
        await CreateMemberAsync();
        await _files.CreateListAsync("base", minute: 1, $"2.5.29.20=ASN1:INTEGER:1\n{First}", "2001");
        await _files.CreateListAsync("other", minute: 2, $"2.5.29.20=ASN1:INTEGER:5\n{Second}", "2002");
        await _files.CreateListAsync("delta", minute: 3, $"2.5.29.27=critical,ASN1:INTEGER:3\n{deltaPoint}", "2003");
        _files.Join("list", "base", "other", "delta");

        using var port = Open("member.pem", "ca.crt", "list");

        port.Faults.ShouldHaveSingleItem().Description.ShouldContain("without its base CRL");
    }

    [SkippableFact]
    public async Task A_delta_CRL_alone_is_a_problem_at_the_first_start()
    {
        await CreateMemberAsync();
        await _files.CreateListAsync("list", minute: 1, Delta);

        using var port = Open("member.pem", "ca.crt", "list");

        port.Faults.ShouldHaveSingleItem().Description.ShouldContain("without its base CRL");
    }

    [SkippableTheory]
    [InlineData(2, true)]
    [InlineData(3, false)]
    [InlineData(300, false)]
    public async Task A_base_CRL_that_is_older_than_its_delta_requires_is_a_problem(int number, bool isProblem)
    {
        await CreateMemberAsync();
        await _files.CreateListAsync("base", minute: 1, $"2.5.29.20=ASN1:INTEGER:{number}", "2001");
        await _files.CreateListAsync("delta", minute: 2, "2.5.29.27=critical,ASN1:INTEGER:3", "2002");
        _files.Join("list", "base", "delta");

        using var port = Open("member.pem", "ca.crt", "list");

        port.Faults.Any(fault => fault.Description.Contains("without its base CRL", StringComparison.Ordinal)).ShouldBe(isProblem);
    }

    [SkippableTheory]
    [InlineData("Ed25519", "own.crt", "own.key")]
    [InlineData("Ed448", "own.crt", "own.key")]
    [InlineData("RSA-PSS", "own.crt", "own.key")]
    [InlineData("Ed25519", "own.pfx", null)]
    public async Task An_unsupported_key_is_named(string algorithm, string certificate, string? key)
    {
        await _files.RunAsync($"req -x509 -newkey {algorithm} -nodes -subj /CN=n1 -keyout own.key -out own.crt");
        await _files.RunAsync("pkcs12 -export -inkey own.key -in own.crt -out own.pfx -passout pass:");

        Should.Throw<CryptographicException>(
                () => CertificateFile.ReadWithPrivateKey(_files.GetPath(certificate), key is null ? null : _files.GetPath(key), ""))
            .Message.ShouldContain($"an {algorithm} key");
    }

    [SkippableFact]
    public async Task A_key_that_must_not_sign_makes_its_file_unusable()
    {
        await _files.RunAsync("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=n1 -addext keyUsage=keyAgreement "
            + "-keyout own.key -out own.crt");

        var error = Record.Exception(() => CertificateFile.ReadWithPrivateKey(_files.GetPath("own.crt"), _files.GetPath("own.key"), ""));

        CertificateFile.IsUnreadable(error.ShouldNotBeNull()).ShouldBeTrue(error.ToString());
    }

    private async Task CreateMemberAsync()
    {
        await _files.CreateRootAsync("ca");
        await _files.IssueAsync("member", "ca", Server);
    }

    private string? Judge(PortTls port, string file)
    {
        using var presented = new X509Chain();
        presented.ChainPolicy.ExtraStore.ImportFromPemFile(_files.GetPath(file));
        return port.Loaded.ValidateMember(presented.ChainPolicy.ExtraStore[0], presented).Rejection;
    }

    private PortTls Open(string certificate, string authority, string? list = null)
    {
        var settings = new PortTlsSettings
        {
            Section = "tls", Handshake = new(null, [], (_, problem) => new IOException(problem)), PeerHost = "127.0.0.1",
            Certificate = new("certificate", _files.GetPath(certificate)), Authority = new("authority", _files.GetPath(authority)),
            RevocationList = list is null ? null : new("list", _files.GetPath(list)),
        };
        var port = new PortTls(settings, _ => { }, TimeProvider.System);
        port.PersistRevocationListsIn(_files.GetPath(""));
        return port;
    }
}
