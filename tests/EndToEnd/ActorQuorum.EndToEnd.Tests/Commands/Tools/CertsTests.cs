using System.Security.Cryptography.X509Certificates;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Tools;

public sealed class CertsTests : IDisposable
{
    private readonly ScratchFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Only_the_owner_can_read_the_files()
    {
        (await CertsAsync("n1=10.0.0.1")).ExitCode.ShouldBe(0);
        var files = Directory.GetFiles(Certs);
        files.Select(Path.GetFileName).Order(StringComparer.Ordinal)
            .ShouldBe(["ca.crt", "ca.key", "n1.crt", "n1.key", "user-root.crt", "user-root.key"]);
        if (OperatingSystem.IsWindows()) return;
        foreach (var file in files) File.GetUnixFileMode(file).ShouldBe(UnixFileMode.UserRead | UnixFileMode.UserWrite, file);
        File.GetUnixFileMode(Certs).ShouldBe(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    [Fact]
    public async Task A_node_certificate_contains_the_hosts_of_the_node()
    {
        (await CertsAsync("n1=10.0.0.1,n1.example.org", "--days", "3")).ExitCode.ShouldBe(0);
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(Certs, "n1.crt"));
        certificate.MatchesHostname("10.0.0.1").ShouldBeTrue();
        certificate.MatchesHostname("n1.example.org").ShouldBeTrue();
        certificate.MatchesHostname("localhost").ShouldBeTrue();
        certificate.MatchesHostname("n2.example.org").ShouldBeFalse();
        (certificate.NotAfter - DateTime.Now).TotalDays.ShouldBeInRange(2.9, 3);
    }

    [Fact]
    public async Task A_certificate_has_the_advertised_hosts_and_no_wildcard()
    {
        var config = _folder.Write(
            "cluster.conf", "actorquorum.cluster { id = a, members.n1 { peer = \"n1.example:7101\", client = \"0.0.0.0:2391\" } }");

        (await CertsAsync("-c", config, "n1=[fd00::1]")).Errors.ShouldContain("the certificate of n1 omits 0.0.0.0");

        using var certificate = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(Certs, "n1.crt"));
        certificate.MatchesHostname("n1.example").ShouldBeTrue();
        certificate.MatchesHostname("fd00::1").ShouldBeTrue();
        certificate.MatchesHostname("0.0.0.0").ShouldBeFalse();
    }

    [Fact]
    public async Task A_second_run_reuses_the_CA_and_keeps_existing_certificates()
    {
        (await CertsAsync("n1=10.0.0.1")).ExitCode.ShouldBe(0);
        var before = await File.ReadAllTextAsync(Path.Combine(Certs, "n1.crt"));
        var later = await CertsAsync("n1=10.0.0.9", "n2=10.0.0.2", "--user", "alice");
        later.Errors.ShouldContain("n1.crt exists, but is not valid for 10.0.0.9. Delete it");
        later.Output.ShouldStartWith($"Created n2, user-alice in {Certs}.");
        (await File.ReadAllTextAsync(Path.Combine(Certs, "n1.crt"))).ShouldBe(before);
        using var authority = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(Certs, "ca.crt"));
        using var second = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(Certs, "n2.crt"));
        second.Issuer.ShouldBe(authority.Subject);
    }

    [Theory]
    [InlineData("n1", "'n1' is not NAME=HOST,..., such as n1=10.0.0.1,n1.example.org.")]
    [InlineData("n1=a b", "'n1=a b' is not NAME=HOST,...")]
    [InlineData("n1=10.0.0.1 --user=../x", "--user: the name must have 1 to 64 letters")]
    [InlineData("n1=10.0.0.1 --days=0", "--days")]
    public async Task Bad_arguments_create_nothing(string line, string error)
    {
        var words = line.Contains(" --", StringComparison.Ordinal) ? line.Split(' ') : [line];
        var process = await CertsAsync(words);
        process.ExitCode.ShouldBe(2);
        process.Errors.ShouldContain(error);
        Directory.Exists(Certs).ShouldBeFalse();
    }

    private string Certs => Path.Combine(_folder.Path, "certs");

    private Task<CliProcess> CertsAsync(params IEnumerable<string> words) => CliProcess.RunAsync(["certs", .. words, "--dir", Certs]);
}
