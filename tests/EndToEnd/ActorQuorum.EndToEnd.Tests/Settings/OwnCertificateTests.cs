using System.Security.Cryptography.X509Certificates;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Platform.Certificates;

namespace ActorQuorum.EndToEnd.Tests.Settings;

/// <summary>Runs <c>aq</c> with certificates that <c>aq certs</c> has not made.</summary>
public sealed class OwnCertificateTests
{
    private static readonly string s_cfssl = Path.Combine(Repository.Root, "tests/Support/Certificates/Cfssl").Replace('\\', '/');

    [Fact]
    [Trait("Length", "medium")]
    public async Task An_intermediate_CA_admits_only_its_own_clients()
    {
        await using var cluster = new RealCluster(1);
        var member = cluster.Nodes[0];
        await File.AppendAllTextAsync(member.ConfigFile, $$"""
            actorquorum.server.tls {
              certificate = "{{s_cfssl}}/member.pem", authority = "{{s_cfssl}}/cluster.crt", client-certificates = required
            }
            """);
        await using var node = CliProcess.Start("run", "-c", member.ConfigFile);
        await node.WaitForOutputAsync("serving clients");

        await CliProcess.SucceedAsync(PutAs("alice", "30s"));
        (await CliProcess.RunAsync(PutAs("stranger", "3s"))).ExitCode.ShouldNotBe(0);
        await node.WaitForOutputAsync("not signed by a CA in server.tls.authority: CN=stranger");

        string[] PutAs(string user, string timeout) =>
        [
            "put", "key", "1", "--endpoints", member.ClientAddress, "--cacert", $"{s_cfssl}/cluster.crt", "--cert", $"{s_cfssl}/{user}.pem",
            "--timeout", timeout,
        ];
    }

    [Theory]
    [InlineData(-1, true, 2)]
    [InlineData(-1, false, 0)]
    [InlineData(1, true, 0)]
    public async Task Only_a_strict_check_fails_and_only_for_an_expired_certificate(int daysLeft, bool isStrict, int exitCode)
    {
        await using var cluster = new RealCluster(1);
        var file = cluster.Nodes[0].ConfigFile.Replace('\\', '/');
        var start = DateTimeOffset.UtcNow.AddDays(-90);
        using var authority = DevelopmentCertificateAuthority.Create("test", start, start.AddDays(365));
        using var certificate = authority.IssueForNode("n1", ["127.0.0.1"], start, start.AddDays(90 + daysLeft));
        await File.WriteAllBytesAsync($"{file}.pfx", certificate.Export(X509ContentType.Pkcs12));
        await File.AppendAllTextAsync(file, $"actorquorum.server.tls.certificate = \"{file}.pfx\"");

        var check = await CliProcess.RunAsync("config", "check", "-c", file, $"--strict={isStrict}");

        check.ExitCode.ShouldBe(exitCode, check.Errors);
        check.Errors.Contains("server.tls.certificate expired", StringComparison.Ordinal).ShouldBe(daysLeft < 0, check.Errors);
    }
}
