using System.Security.Cryptography.X509Certificates;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Platform.Certificates;

namespace ActorQuorum.EndToEnd.Tests.Settings;

public sealed class ConfigCheckTests
{
    private const string Constant = """
        actorquorum { election.protocol = constant, discovery { listen = "PEER", address = "127.255.255.255" } }

        """;

    [Theory]
    [Trait("Length", "medium")]
    [InlineData("akka.actor.provider = cluster", "akka.actor.provider must be remote")]
    [InlineData("akka.loggers = [\"Akka.Logger.Serilog.SerilogLoger, Akka.Logger.Serilog\"]", "akka.loggers names")]
    [InlineData("akka.actor.serialize-messages = maybe", "maybe")]
    [InlineData("akka.actorquorum.clock.type = Missing", "akka.actorquorum.clock")]
    [InlineData("akka.actorquorum.storage.mailbox-type = Missing", "akka.actorquorum.storage")]
    [InlineData("akka.actor.deployment { \"/election\" { dispatcher = Missing } }", "Missing")]
    [InlineData("akka.remote.socket.transport-class = Missing", "Missing")]
    [InlineData("akka.remote.socket.tls { enabled = on, certificate.path = \"FILE\", authority.path = \"FILE\" }", "certificate.path")]
    [InlineData("actorquorum.server.tls.certificate = missing.crt", "missing.crt", true)]
    [InlineData("actorquorum.roles.on-leader = missing.sh", "roles.on-leader", true)]
    [InlineData("actorquorum.peers.listen = \"0.0.0.0:PORT\"", "Peers need TLS", true)]
    [InlineData(Constant + "akka.loglevel = LOUD", "LOUD")]
    public async Task The_check_and_a_start_refuse_with_the_same_words(string settings, string reason, bool isStrict = false)
    {
        await using var cluster = new RealCluster(1);
        var node = cluster.Nodes[0];
        await File.AppendAllTextAsync(node.ConfigFile, settings
            .Replace("PEER", node.PeerAddress, StringComparison.Ordinal)
            .Replace("PORT", node.PeerAddress.Split(':')[1], StringComparison.Ordinal)
            .Replace("FILE", node.ConfigFile.Replace('\\', '/'), StringComparison.Ordinal));

        var check = await CliProcess.RunAsync("config", "check", "-c", node.ConfigFile, $"--strict={isStrict}");
        Directory.Exists(node.DataDirectory).ShouldBeFalse();
        var run = await CliProcess.RunAsync("run", "-c", node.ConfigFile);

        check.ExitCode.ShouldBe(2, check.Errors);
        check.Errors.ShouldContain(reason);
        run.Errors.ShouldBe(check.Errors);
    }

    [Theory]
    [InlineData("remote", 0)]
    [InlineData("cluster", 2)]
    public async Task Files_of_another_machine_are_warnings_and_hide_no_error(string provider, int exitCode)
    {
        await using var cluster = new RealCluster(1);
        await File.AppendAllTextAsync(cluster.Nodes[0].ConfigFile, $$"""
            actorquorum { peers.listen = "192.0.2.1:7101", server.tls.certificate = missing.crt, roles.on-leader = missing.sh }
            akka.remote.socket.tls { enabled = on, certificate.path = missing.crt, authority.path = missing.crt }
            akka.actor.provider = {{provider}}
            """);

        var check = await CliProcess.RunAsync("config", "check", "-c", cluster.Nodes[0].ConfigFile);

        check.ExitCode.ShouldBe(exitCode, check.Errors);
        check.Errors.Split("does not exist on this machine").Length.ShouldBe(5, check.Errors);
    }

    [Theory]
    [InlineData("actorquorum.server.tls.certificate = \"PFX\"", "needs a password")]
    [InlineData("include \"secrets.conf\"", "nothing is included")]
    [InlineData("actorquorum.backup { directory = backups, command = missing.sh }", "backup.command")]
    [InlineData(
        "akka.remote.socket.tls { enabled = on, certificate.path = missing.crt, authority.path = missing.crt, min-version = 1.3, "
        + "allowed-common-names = [n1], revocation-list = missing.crl }",
        "revocation-list")]
    public async Task What_only_the_service_has_is_refused_only_by_a_strict_check(string settings, string warning)
    {
        await using var cluster = new RealCluster(1);
        var file = cluster.Nodes[0].ConfigFile;
        using var authority = DevelopmentCertificateAuthority.Create("test", DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        await File.WriteAllBytesAsync($"{file}.pfx", authority.Certificate.Export(X509ContentType.Pkcs12, "secret"));
        await File.AppendAllTextAsync(file, settings.Replace("PFX", $"{file.Replace('\\', '/')}.pfx", StringComparison.Ordinal));

        (await CliProcess.SucceedAsync("config", "check", "-c", file)).Errors.ShouldContain(warning);
        (await CliProcess.RunAsync("config", "check", "-c", file, "--strict")).ExitCode.ShouldBe(2);
    }

    [Fact]
    public async Task A_script_that_this_user_cannot_run_is_a_warning()
    {
        await using var cluster = new RealCluster(1);
        var file = cluster.Nodes[0].ConfigFile;

        var check = await CliProcess.SucceedAsync("config", "check", "-c", file, "--set", $"roles.on-leader={file}");

        check.Errors.ShouldContain("roles.on-leader");
    }

    [Fact]
    public async Task The_check_works_beside_the_running_node_and_finds_a_port_that_is_named_twice()
    {
        await using var cluster = new RealCluster(1);
        await cluster.StartAsync();
        var node = cluster.Nodes[0];

        var valid = await CliProcess.SucceedAsync("config", "check", "-c", node.ConfigFile);
        var twice = await CliProcess.RunAsync("config", "check", "-c", node.ConfigFile, "--set", $"server.listen={node.PeerAddress}");

        valid.Errors.ShouldBeEmpty();
        twice.ExitCode.ShouldBe(2);
        twice.Errors.ShouldContain("is used twice");
    }
}
