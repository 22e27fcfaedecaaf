using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Tls;

namespace ActorQuorum.Tests.Platform;

/// <summary>Loads certificates and keys from openssl that TLS cannot use, and their nearest usable relatives.</summary>
public sealed class UnusableCertificateTests : IDisposable
{
    private const string P256 = "ec -pkeyopt ec_paramgen_curve:P-256";

    // No client offers this curve by default, whereas the smallest RSA key depends on the system's security level.
    private const string Secp256K1 = "ec -pkeyopt ec_paramgen_curve:secp256k1";
    private const string Rsa512 = "rsa:512";

    private readonly OpenSsl _files = new();
    private readonly ManualTime _time = new();

    public UnusableCertificateTests() => _time.SetUtcNow(DateTimeOffset.UtcNow.AddDays(1));

    public void Dispose() => _files.Dispose();

    [SkippableTheory]
    [InlineData(Secp256K1)]
    [InlineData(Rsa512)]
    [InlineData(P256 + " -addext extendedKeyUsage=clientAuth")]
    public async Task A_certificate_that_fails_a_handshake_does_not_replace_a_working_one(string key)
    {
        await CreateAsync(P256, "working");
        using var port = Open();

        await RenewAsync(port, key, "unusable");
        port.Loaded.Certificate.TargetCertificate.Subject.ShouldBe("CN=working");
        port.Faults.ShouldHaveSingleItem().Description.ShouldContain("fails a TLS handshake");

        await RenewAsync(port, P256, "renewed");
        port.Loaded.Certificate.TargetCertificate.Subject.ShouldBe("CN=renewed");
        port.Faults.ShouldBeEmpty();
    }

    [SkippableFact]
    public async Task A_start_with_such_a_certificate_succeeds_and_reports_it_until_it_is_replaced()
    {
        await CreateAsync(Secp256K1, "unusable");

        using var port = Open();

        port.Faults.ShouldHaveSingleItem().Remedy.ShouldContain("P-256");
        await RenewAsync(port, P256, "renewed");
        port.Faults.ShouldBeEmpty();
    }

    [SkippableTheory]
    [InlineData("ec -pkeyopt ec_paramgen_curve:P-521", "1.3", null)]
    [InlineData("rsa:2048", null, "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256")]
    [InlineData(P256 + " -addext extendedKeyUsage=clientAuth,serverAuth", "1.2", "TLS_AES_128_CCM_SHA256")]
    [InlineData(P256 + " -addext extendedKeyUsage=anyExtendedKeyUsage", null, null)]
    public async Task A_usable_certificate_passes_the_trial(string key, string? minVersion, string? suite)
    {
        await CreateAsync(key, "usable");

        using var port = Open(minVersion, suite);

        port.Faults.ShouldBeEmpty();
    }

    [SkippableTheory]
    [InlineData("pkey -outform der", null, "no private key in PEM format")]
    [InlineData("pkey -pubout", null, "no private key in PEM format")]
    [InlineData("pkey -aes256 -passout pass:x", null, "no password is set")]
    [InlineData("pkey -traditional -aes256 -passout pass:x", "x", "legacy encryption")]
    [InlineData("pkey", "x", "not encrypted")]
    public async Task An_error_about_a_key_names_its_file_and_the_cause(string conversion, string? password, string cause)
    {
        await CreateAsync(P256, "n1");
        await _files.RunAsync($"{conversion} -in own.key -out other.key");

        var error = Should.Throw<CryptographicException>(
            () => CertificateFile.ReadWithPrivateKey(_files.GetPath("own.crt"), _files.GetPath("other.key"), password));

        error.Message.ShouldContain("other.key");
        error.Message.ShouldContain(cause);
    }

    [SkippableTheory]
    [InlineData(P256)]
    [InlineData("rsa:2048")]
    [InlineData(P256 + " -addext subjectKeyIdentifier=none -addext authorityKeyIdentifier=none")]
    public async Task A_CA_that_openssl_has_just_made_can_issue_a_backdated_certificate(string key)
    {
        using var authority = await CreateAuthorityAsync(key);

        using var issued = authority.IssueForNode("n1", ["localhost"], _time.GetUtcNow().AddDays(-2), _time.GetUtcNow());

        using var chain = CertificateFile.CreateServerChain([authority.Certificate], intermediates: null);
        chain.Build(issued).ShouldBeTrue();
    }

    [SkippableTheory]
    [InlineData("rsa:1024 -addext basicConstraints=CA:false", "lacks CA:true")]
    [InlineData("rsa:1024 -addext keyUsage=digitalSignature", "keyCertSign")]
    [InlineData(P256 + " -days 1", "has expired")]
    public async Task A_CA_that_cannot_sign_issues_nothing(string key, string cause)
    {
        using var authority = await CreateAuthorityAsync(key);
        var from = _time.GetUtcNow().AddDays(1);

        Should.Throw<CryptographicException>(() => authority.IssueForUser("user", from, from.AddDays(1))).Message.ShouldContain(cause);
    }

    private async Task<DevelopmentCertificateAuthority> CreateAuthorityAsync(string key)
    {
        await CreateAsync(key, "ca");
        return new(X509Certificate2.CreateFromPemFile(_files.GetPath("own.crt"), _files.GetPath("own.key")));
    }

    private Task CreateAsync(string key, string name) =>
        _files.RunAsync($"req -x509 -newkey {key} -nodes -subj /CN={name} -keyout own.key -out own.crt");

    private async Task RenewAsync(PortTls port, string key, string name)
    {
        await CreateAsync(key, name);
        _time.Advance(PortTls.CheckPeriod);
        File.SetLastWriteTimeUtc(_files.GetPath("own.crt"), _time.GetUtcNow().UtcDateTime);
        await port.RefreshAsync().InTime();
    }

    private PortTls Open(string? minVersion = null, string? suite = null)
    {
        var settings = new PortTlsSettings
        {
            Section = "tls", Handshake = new(minVersion, suite is null ? [] : [suite], (_, problem) => new IOException(problem)),
            Certificate = new("certificate", _files.GetPath("own.crt")), KeyPath = _files.GetPath("own.key"),
        };
        return new(settings, _ => { }, _time);
    }
}
