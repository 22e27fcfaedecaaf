using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Tls;

namespace ActorQuorum.Tests.Platform;

public sealed class RevocationListTests : IDisposable
{
    private static readonly DateTimeOffset s_now = DateTimeOffset.UtcNow;

    private readonly string _path = Path.GetTempFileName();

    public void Dispose() => File.Delete(_path);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_list_with_another_issuer_applies_only_if_the_authority_has_signed_it(bool isSignedByAuthority)
    {
        using var authority = DevelopmentCertificateAuthority.Create("own", s_now.AddDays(-2), s_now.AddDays(2));
        using var stranger = DevelopmentCertificateAuthority.Create("other", s_now.AddDays(-2), s_now.AddDays(2));
        using var user = authority.IssueForUser("alice", s_now.AddDays(-1), s_now.AddDays(1));
        using var chain = new X509Chain { ChainPolicy = CertificateFile.CreatePolicy([authority.Certificate]) };
        chain.Build(user).ShouldBeTrue();
        WriteList(user, (isSignedByAuthority ? authority : stranger).Certificate);

        var refusal = new CertificateRules("server.tls", [new(_path)], [], []).Check(user, chain);

        (refusal is not null).ShouldBe(isSignedByAuthority);
    }

    private void WriteList(X509Certificate2 revoked, X509Certificate2 signer)
    {
        var list = new CertificateRevocationListBuilder();
        list.AddEntry(revoked);
        using var key = signer.GetECDsaPrivateKey()!;
        File.WriteAllBytes(_path, list.Build(
            new("CN=spelled differently"), X509SignatureGenerator.CreateForECDsa(key), crlNumber: 1, s_now.AddDays(1),
            HashAlgorithmName.SHA384, X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier([1])));
    }
}
