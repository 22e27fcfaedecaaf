using System.Text.Json;
using ActorQuorum.Configuration;
using ActorQuorum.EndToEnd.Tests.Harness;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.Settings;

/// <summary>Real nodes and commands that get their settings from variables, flags and appsettings.json.</summary>
public sealed class SourceTests : IDisposable
{
    private readonly ScratchFolder _folder = new();
    private readonly int _port = FreePorts.BasePort();

    public void Dispose() => _folder.Dispose();

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_node_starts_from_variables_with_TLS_and_an_embedded_node_joins_it_from_JSON()
    {
        var certs = Path.Combine(_folder.Path, "certs");
        (await CliProcess.RunAsync("certs", "n1=127.0.0.1", "n2=127.0.0.1", "--dir", certs)).ExitCode.ShouldBe(0);
        string[] settings =
        [
            "NODE__NAME=n1", $"NODE__DATA_DIR={_folder.Path}/one", "CLUSTER__ID=c", "ELECTION__TIMEOUT=00:00:03",
            $"CLUSTER__MEMBERS__N1__PEER=https://{FreePorts.Peer(_port, 1)}", $"CLUSTER__MEMBERS__N1__CLIENT={FreePorts.Client(_port, 1)}",
            $"SERVER__TLS__CERTIFICATE={certs}/n1.crt", $"SERVER__TLS__KEY={certs}/n1.key", "AKKA__REMOTE__SOCKET__TLS__ENABLED=true",
            $"AKKA__REMOTE__SOCKET__TLS__CERTIFICATE__PATH={certs}/n1.crt", $"AKKA__REMOTE__SOCKET__TLS__CERTIFICATE__KEY={certs}/n1.key",
            $"AKKA__REMOTE__SOCKET__TLS__AUTHORITY__PATH={certs}/ca.crt",
        ];
        var aq = new WithVariables([.. settings.Select(setting => "ACTORQUORUM__" + setting)]);

        // Windows PowerShell saves files like this.
        foreach (var file in Directory.GetFiles(certs)) File.WriteAllText(file, File.ReadAllText(file), System.Text.Encoding.Unicode);
        await using var first = aq.Start("run");
        await first.WaitForOutputAsync("serving clients");
        await first.WaitForOutputAsync("→ Leader");
        await aq.SucceedAsync("put", "city", "Köln");

        // After a typo, the command must not fall back to the default endpoints, which can be another cluster.
        var typo = new WithVariables([.. settings.Append("ELECTION__TIMOUT=2s").Select(setting => "ACTORQUORUM__" + setting)]);
        (await typo.RunAsync("health")).Errors.ShouldContain("did you mean 'election.timeout'");
        await MemberChange.RunAsync(() => aq.Start("member", "add", $"n2={FreePorts.Peer(_port, 2)},{FreePorts.Client(_port, 2)}"));

        var json = _folder.Write("appsettings.json", $$"""
            {
              "ActorQuorum": {
                "Node": { "Name": "n2", "DataDir": "{{_folder.Path}}/two" },
                "Cluster": { "Id": "c", "Join": "https://{{FreePorts.Client(_port, 1)}}",
                  "Members": [{ "Name": "n2", "Peer": "{{FreePorts.Peer(_port, 2)}}", "Client": "{{FreePorts.Client(_port, 2)}}" }] },
                "Election": { "Timeout": "00:00:03" }
              },
              "Akka": { "Remote": { "Socket": { "Tls": { "Enabled": true, "Authority": { "Path": "{{certs}}/ca.crt" },
                "Certificate": { "Path": "{{certs}}/n2.crt", "Key": "{{certs}}/n2.key" } } } } }
            }
            """);
        var options = NodeOptionsReader.Read(new ConfigurationBuilder().AddJsonFile(json).Build());
        await using var second = await QuorumNode.StartAsync(options, NullLoggerFactory.Instance);

        await Poll.UntilAsync("n2 follows n1", () => !second.Status.Leader.IsNone, first.ToString);
        second.Status.Members.Select(member => member.Name).ShouldBe(["n1", "n2"], ignoreOrder: true);
        using var answer = JsonDocument.Parse(await aq.SucceedAsync("get", "city", "-w", "json", "--timeout", "60s"));
        answer.RootElement.GetProperty("kvs")[0].GetProperty("value").GetBytesFromBase64().ShouldBe("Köln"u8.ToArray());
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Run_save_restore_and_recover_accept_appsettings_json()
    {
        var json = WriteAppSettings();
        var backup = Path.Combine(_folder.Path, "backup");
        var aq = new WithVariables();
        await using (var node = aq.Start("run", "-c", json))
        {
            await node.WaitForOutputAsync("serving clients");
            await node.WaitForOutputAsync("→ Leader");
            await aq.SucceedAsync("put", "a", "1", "-c", json);
            await aq.SucceedAsync("snapshot", "save", backup, "-c", json);
        }

        // An initial member ignores the setting that later members need.
        await using (var again = aq.Start("run", "-c", json, "--set", $"cluster.join={FreePorts.Client(_port, 2)}"))
            await again.WaitForOutputAsync("serving clients");

        var recover = await aq.RunAsync("recover", "-c", json, "--yes");
        var restore = await aq.RunAsync("snapshot", "restore", backup, "-c", json, "--set", $"Node:DataDir={_folder.Path}/restored");

        recover.ExitCode.ShouldBe(0, recover.ToString());
        restore.ExitCode.ShouldBe(0, restore.ToString());
        Directory.GetFileSystemEntries($"{_folder.Path}/restored").ShouldNotBeEmpty();
    }

    [Fact]
    public async Task Config_check_prints_each_setting_with_the_source_that_won()
    {
        var json = WriteAppSettings();
        var aq = new WithVariables(
            "ACTORQUORUM__ELECTION__TIMEOUT=2s", "ACTORQUORUM__CLUSTER__ID=variable", "ACTORQUORUM__SERVER__TLS__PASSWORD=hush");

        var check = await aq.RunAsync(
            "config", "check", "-c", json, "--set", "election.timeout=3 s", "--set", "server.tls.certificate=x",
            "--set", "peers.listen=0.0.0.0:1");

        check.ExitCode.ShouldBe(0, check.ToString());
        check.Output.ShouldMatch("election.timeout = \"3 s\" +# --set election.timeout\n");
        check.Output.ShouldMatch("cluster.id = \"variable\" +# variable ACTORQUORUM__CLUSTER__ID\n");
        check.Output.ShouldMatch("node.name = \"n1\" +# .*appsettings.json:2\n");
        check.Output.ShouldMatch("election.heartbeat = \"50ms\" +# default\n");
        check.Output.ShouldNotContain("hush");
        check.Errors.ShouldContain("peers need TLS at 0.0.0.0:1");
        check.Errors.ShouldContain("x does not exist");
        NodeOptionsReader.Load(_folder.Write("copy.conf", check.Output)).Election.Timeout.ShouldBe(TimeSpan.FromSeconds(3));
        Directory.Exists($"{_folder.Path}/data").ShouldBeFalse();
    }

    [Theory]
    [InlineData("0.0.0.0:1", true)]
    [InlineData("127.0.0.1:1", false)]
    public async Task Config_check_warns_about_an_open_address_of_the_constant_election(string listen, bool isOpen)
    {
        var check = await CliProcess.RunAsync(
            "config", "check", "-c", WriteAppSettings(), "-n", "n1",
            "--set", "election.protocol=constant", "--set", $"discovery.listen={listen}");

        check.ExitCode.ShouldBe(0, check.ToString());
        check.Output.ShouldMatch("node.name = \"n1\" +# --name\n");
        check.Errors.Contains($"peers need TLS at {listen}", StringComparison.Ordinal).ShouldBe(isOpen, check.ToString());
    }

    private string WriteAppSettings() => _folder.Write("appsettings.json", $$"""
        { "AllowedHosts": "*", "ActorQuorum": {
          "Node": { "Name": "n1", "DataDir": "{{_folder.Path}}/data" },
          "Cluster": { "Id": "c",
            "Members": { "n1": { "Peer": "{{FreePorts.Peer(_port, 1)}}", "Client": "{{FreePorts.Client(_port, 1)}}" } } }
        } }
        """);
}
