using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Transport;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Data;

/// <summary>A journal on two clusters that require client certificates from the same CA.</summary>
public sealed class JournalCertificateTests : IAsyncLifetime
{
    private RealCluster First { get; } = new(1);

    private RealCluster Second { get; } = new(1);

    public async Task InitializeAsync()
    {
        var created = await CliProcess.SucceedAsync("certs", "-c", GetConfig(First), "--dir", GetFile(""), "--user", "root");
        var start = created.Output.IndexOf("actorquorum.server.tls", StringComparison.Ordinal);
        var settings = created.Output[start..created.Output.IndexOf("Clients need", StringComparison.Ordinal)];
        foreach (var cluster in new[] { First, Second })
        {
            await File.AppendAllTextAsync(GetConfig(cluster), $"{settings}\nactorquorum.server.tls.client-certificates = required\n");
            cluster.Nodes[0].Tls = TlsClient.Load(GetFile("ca.crt"), GetFile("user-root.crt"), GetFile("user-root.key"));
        }

        await Task.WhenAll(First.StartAsync(), Second.StartAsync());
    }

    public async Task DisposeAsync()
    {
        await Second.DisposeAsync();
        await First.DisposeAsync();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_client_certificate_goes_only_where_the_operator_has_allowed_it()
    {
        await CliProcess.SucceedAsync(Command("journal", "grow", "second", Second.Endpoints));

        var unnamed = await CliProcess.RunAsync(Command("journal", "clusters"));

        unnamed.ExitCode.ShouldNotBe(0, unnamed.ToString());
        unnamed.Errors.ShouldContain("pass --cluster or --trust-map");
        (await CliProcess.RunAsync(Command("doctor"))).Output.ShouldContain("second (it needs a login or a certificate");
        await CliProcess.SucceedAsync(Command("journal", "clusters", "--cluster", $"second={Second.Endpoints}"));
        await CliProcess.SucceedAsync(Command("journal", "clusters", "--trust-map"));
    }

    private static string GetConfig(RealCluster cluster) => Path.Combine(cluster.Folder, "cluster.conf");

    private string GetFile(string name) => Path.Combine(First.Folder, "certs", name);

    private string[] Command(params string[] words) =>
    [
        .. words, "--endpoints", First.Endpoints, "--timeout", "15s",
        "--cacert", GetFile("ca.crt"), "--cert", GetFile("user-root.crt"), "--key", GetFile("user-root.key"),
    ];
}
