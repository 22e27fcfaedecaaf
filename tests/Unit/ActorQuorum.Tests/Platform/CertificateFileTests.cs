using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Tls;

namespace ActorQuorum.Tests.Platform;

public sealed class CertificateFileTests : IDisposable
{
    private static readonly DateTimeOffset s_now = DateTimeOffset.UtcNow;
    private static readonly PbeParameters s_encryption = new(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1000);

    private readonly ScratchFolder _directory = ScratchFolder.InTemp();
    private readonly DevelopmentCertificateAuthority _authority = DevelopmentCertificateAuthority.Create(
        "ours", s_now.AddDays(-1), s_now.AddDays(1));
    private readonly X509Certificate2 _certificate;

    public CertificateFileTests() =>
        _certificate = _authority.IssueForNode("n1", ["127.0.0.1", "localhost"], s_now.AddHours(-1), s_now.AddHours(1));

    public void Dispose()
    {
        _certificate.Dispose();
        _authority.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public void A_certificate_and_its_key_are_read_from_two_PEM_files()
    {
        var context = CertificateFile.ReadWithPrivateKey(
            Write("a.crt", _certificate.ExportCertificatePem()), Write("a.key", KeyPem()), password: null);
        context.TargetCertificate.Thumbprint.ShouldBe(_certificate.Thumbprint);
        context.TargetCertificate.HasPrivateKey.ShouldBeTrue();
    }

    [Fact]
    public void One_PEM_file_can_contain_the_certificate_its_key_and_its_chain()
    {
        var path = Write("a.pem", $"{_certificate.ExportCertificatePem()}\n{_authority.Certificate.ExportCertificatePem()}\n{KeyPem()}");
        var context = CertificateFile.ReadWithPrivateKey(path, keyPath: "", password: "");
        context.TargetCertificate.Thumbprint.ShouldBe(_certificate.Thumbprint);
        context.TargetCertificate.HasPrivateKey.ShouldBeTrue();
    }

    [Fact]
    public void A_key_can_be_encrypted()
    {
        using var key = _certificate.GetECDsaPrivateKey()!;
        var certificate = Write("a.crt", _certificate.ExportCertificatePem());
        var keyFile = Write("a.key", key.ExportEncryptedPkcs8PrivateKeyPem("secret", s_encryption));
        CertificateFile.ReadWithPrivateKey(certificate, keyFile, "secret").TargetCertificate.HasPrivateKey.ShouldBeTrue();
        Should.Throw<CryptographicException>(() => CertificateFile.ReadWithPrivateKey(certificate, keyFile, "wrong"));
        Should.Throw<CryptographicException>(() => CertificateFile.ReadWithPrivateKey(certificate, keyFile, password: null));
    }

    [Fact]
    public void A_key_of_another_certificate_is_refused()
    {
        using var other = _authority.IssueForUser("alice", s_now.AddHours(-1), s_now.AddHours(1));
        using var key = other.GetECDsaPrivateKey()!;
        var (certificate, keyFile) = (Write("a.crt", _certificate.ExportCertificatePem()), Write("a.key", key.ExportPkcs8PrivateKeyPem()));
        var error = Should.Throw<Exception>(() => CertificateFile.ReadWithPrivateKey(certificate, keyFile, password: null));
        CertificateFile.IsUnreadable(error).ShouldBeTrue();
    }

    [Fact]
    public void A_CA_file_must_contain_at_least_one_certificate()
    {
        using var other = DevelopmentCertificateAuthority.Create("theirs", s_now.AddDays(-1), s_now.AddDays(1));
        var bundle = Write("two.crt", $"{_authority.Certificate.ExportCertificatePem()}\n{other.Certificate.ExportCertificatePem()}");
        CertificateFile.ReadCaCertificates(bundle).Count.ShouldBe(2);
        Should.Throw<CryptographicException>(() => CertificateFile.ReadCaCertificates(Write("none.crt", KeyPem())));
        Should.Throw<CryptographicException>(() => CertificateFile.ReadCaCertificates(Write("text.crt", "hello")));
    }

    [Fact]
    public void A_bundle_of_files_with_byte_order_marks_keeps_every_certificate()
    {
        var file = $"\uFEFF{_authority.Certificate.ExportCertificatePem()}\r\n";
        CertificateFile.ReadCaCertificates(Write("two.crt", file + file)).Count.ShouldBe(2);
    }

    private string KeyPem()
    {
        using var key = _certificate.GetECDsaPrivateKey()!;
        return key.ExportPkcs8PrivateKeyPem();
    }

    private string Write(string name, string text) => _directory.Write(name, text);
}
