using System.Net.Sockets;
using System.Text;
using ActorQuorum.Cli.Commands.Nodes;
using ActorQuorum.Cli.EtcdFlags;
using ActorQuorum.Configuration;

namespace ActorQuorum.EndToEnd.Tests.Settings;

/// <summary>The translation of etcd's flags, variables and file into settings. Nothing is started.</summary>
public sealed class EtcdFlagTests : IDisposable
{
    private const string Https = "--listen-client-urls https://a:1 --advertise-client-urls https://a:1 --cert-file c --key-file k";

    private static readonly string s_any = Socket.OSSupportsIPv6 ? "[::]" : "0.0.0.0";

    private readonly ScratchFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Without_flags_the_node_has_the_defaults_of_etcd()
    {
        var options = Load("");

        (options.Name, options.DataDirectory, options.ClusterName).ShouldBe(("default", "default.etcd", "etcd-cluster"));
        options.Members.ShouldBe([new("default", "localhost:2380", "localhost:2379")]);
        options.Election.Timeout.ShouldBe(TimeSpan.FromSeconds(1));
        options.Compaction.MaxAge.ShouldBeNull();
        options.HasInsecurePeers.ShouldBeFalse();
        options.Server.AllowedHosts.ShouldBe(["localhost"]);
        options.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void The_variables_of_a_Compose_file_describe_a_member()
    {
        var options = Load(
            "-max-request-bytes 10485760 --quota-backend-bytes=17179869184", "ETCD_NAME=Etcd-2", "ETCD_INITIAL_CLUSTER_TOKEN=t",
            "ETCD_INITIAL_CLUSTER=Etcd-1=http://e1:2380,Etcd-2=http://e2:2380", "ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380",
            "ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379", "ETCD_ADVERTISE_CLIENT_URLS=http://e2:2379",
            "ETCD_INITIAL_CLUSTER_STATE=existing", "ETCD_AUTO_COMPACTION_RETENTION=2", "ACTORQUORUM__ELECTION__TIMEOUT=2s");

        options.Members.ShouldBe([new("Etcd-1", "e1:2380"), new("Etcd-2", "e2:2380", "e2:2379")]);
        options.JoinAddresses.ShouldBe(["e1:2379"]);
        (options.PeerListenAddress, options.HasInsecurePeers, options.ClusterName).ShouldBe(($"{s_any}:2380", true, "t"));
        options.Server.ListenAddresses.ShouldBe([$"{s_any}:2379"]);
        options.Server.AllowedHosts.ShouldBe(["*"]);
        (options.Compaction.MaxAge, options.Election.Timeout).ShouldBe((TimeSpan.FromHours(2), TimeSpan.FromSeconds(2)));
        (options.Limits.RequestSizeBytes, options.Log.DiskQuotaBytes, options.Log.QuotaBytes).ShouldBe((10 << 20, 16L << 30, null));
    }

    [Theory]
    [InlineData("--auth-token-ttl 10", 10, null)]
    [InlineData("--auth-token jwt,priv-key=k,sign-method=RS256,ttl=1m30s --auth-token-ttl 10", 90, 90.0)]
    [InlineData("--auth-token jwt,priv-key=k", 300, 300.0)]
    public void Limits_and_times_that_clients_see_are_used(string flags, double idleSeconds, double? maxSeconds)
    {
        var server = Load($"{flags} --max-txn-ops 5000 --experimental-watch-progress-notify-interval=5s").Server;

        (server.TokenIdleTime.TotalSeconds, server.TokenMaxAge?.TotalSeconds).ShouldBe((idleSeconds, maxSeconds));
        (server.MaxTxnOperations, server.ProgressInterval.TotalSeconds).ShouldBe((5000, 5));
    }

    [Theory]
    [InlineData(false, Https)]
    [InlineData(true, Https + " --trusted-ca-file ca --client-cert-auth")]
    [InlineData(false, Https + " --trusted-ca-file ca --client-cert-auth", "ACTORQUORUM__SERVER__TLS__CLIENT_CERTIFICATES=optional")]
    [InlineData(true, "", "ETCD_DAEMON_USER=etcd", "ALLOW_NONE_AUTHENTICATION=yes")]
    [InlineData(false, "", "ETCD_DAEMON_USER=etcd", "ALLOW_NONE_AUTHENTICATION=no")]
    public void Other_machines_may_administer_only_with_certificates_or_consent(bool isAllowed, string flags, params string[] variables) =>
        Load(flags, variables).Server.AllowsRemoteAdministration.ShouldBe(isAllowed);

    [Theory]
    [InlineData(true, "--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://10.0.0.1:2379")]
    [InlineData(false, "--listen-client-urls https://0.0.0.0:2379 --advertise-client-urls https://a:2379 --cert-file c --key-file k")]
    [InlineData(false, "--listen-client-urls http://LOCALHOST:2379 --advertise-client-urls http://LOCALHOST:2379")]
    [InlineData(false, "")]
    public void Only_an_http_URL_on_the_network_opens_the_client_port(bool isInsecure, string flags) =>
        Load(flags).Server.IsInsecure.ShouldBe(isInsecure);

    [Fact]
    public void A_start_script_that_would_delete_the_data_is_refused() =>
        Should.Throw<ConfigurationException>(() => Load("", "ETCD_DAEMON_USER=etcd", "ETCD_DISASTER_RECOVERY=yes"));

    [Fact]
    public void The_file_replaces_the_flags_however_it_was_saved()
    {
        var file = Path.Combine(_folder.Path, "etcd.yml");
        const string Yaml = """
            name: 'one'  # für Köln
            wal-dir:
            proxy: 'off'
            force-new-cluster: false
            auto-compaction-mode: revision
            auto-compaction-retention: "1000"
            log-outputs: [stdout, one.log]
            listen-peer-urls: https://a:2380
            initial-advertise-peer-urls: https://a:2380
            peer-transport-security:
              cert-file: p.crt
              key-file: p.key
              trusted-ca-file: ca.crt
              auto-tls: false
            hartbeat-interval: { a: [1] }
            """;
        File.WriteAllText(file, Yaml.Replace("\n", "\r\n"), Encoding.Unicode);

        var options = Load($"--name two --config-file {file}");

        (options.Name, options.Compaction.MaxRevisions, options.Logging.File!.Path).ShouldBe(("one", 1000, "one.log"));
        options.Akka.GetString("akka.remote.socket.tls.certificate.key").ShouldBe("p.key");
        options.Warnings.ShouldBe(
        [
            "ignores --name: as in etcd, the file replaces all flags.",
            $"ignores hartbeat-interval ({file}:15): it is not a setting of etcd; did you mean heartbeat-interval?",
        ]);
    }

    [Theory]
    [InlineData("--snapshot-count 5", "--snapshot-count")]
    [InlineData("--experimental-initial-corrupt-check", "--experimental-initial-corrupt-check")]
    [InlineData("--discovery-insecure-transport", "--discovery-insecure-transport")]
    [InlineData("--cert-file c", "--cert-file: the client URLs are http")]
    [InlineData("--quota-backend-bytes 109951162777600", "--quota-backend-bytes")]
    [InlineData("--advertise-client-urls http://a:1,http://b:1", "b:1 in --advertise-client-urls")]
    public void A_flag_without_effect_is_named(string flags, string name) =>
        Load(flags).Warnings.ShouldHaveSingleItem().ShouldStartWith($"ignores {name}");

    [Theory]
    [InlineData("--force-new-cluster", "--force-new-cluster: it is rejected")]
    [InlineData("--unsafe-no-fsync=true", "--unsafe-no-fsync: it is rejected")]
    [InlineData("--enable-v2", "only the v3 API")]
    [InlineData("--discovery-srv example.org", "--initial-cluster")]
    [InlineData(Https + " --client-crl-file x", "clients are not asked for certificates")]
    [InlineData(Https + " --tls-min-version TLS1.1", "must be 1.2 or 1.3")]
    [InlineData(Https + " --cipher-suites ECDHE-RSA-AES128-GCM-SHA256", "cipher-suites")]
    [InlineData("--auth-token jwt,ttl=soon", "not a duration")]
    [InlineData(Https + " --trusted-ca-file ca", "Add --client-cert-auth")]
    [InlineData(Https + " --listen-client-http-urls http://a:2", "mix http and https")]
    [InlineData("--listen-peer-urls https://a:1 --initial-advertise-peer-urls https://a:1", "--peer-cert-file")]
    [InlineData("--listen-client-urls unix://a:0 --advertise-client-urls http://a:1", "not an http or https URL")]
    [InlineData("--name a --initial-cluster b=http://b:1", "no member named \"a\"")]
    [InlineData("--initial-cluster-state existing", "no other member")]
    [InlineData("--dta-dir x", "did you mean data-dir?")]
    [InlineData("--client-cert-auth false", "--name=false")]
    [InlineData("--election-timeout 100", "election.heartbeat is invalid")]
    public void A_flag_that_would_change_a_guarantee_or_is_wrong_is_refused(string flags, string message) =>
        Should.Throw<ConfigurationException>(() => Load(flags)).Message.ShouldContain(message);

    [Theory]
    [InlineData("name: a\nforce-new-cluster: true\n", ":2: force-new-cluster is rejected")]
    [InlineData("client-transport-security:\n  auto-tls: true\n", ":2: auto-tls is rejected")]
    [InlineData("name: a\n\tdata-dir: b\n", "not valid YAML")]
    [InlineData("name: &a x\ndata-dir: *a\n", "without aliases")]
    [InlineData("x: [[[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]]]\n", "more than 16 levels")]
    [InlineData("", "no settings")]
    public void A_wrong_file_is_refused(string yaml, string message) =>
        Should.Throw<ConfigurationException>(() => Load($"--config-file {_folder.Write("etcd.yml", yaml)}")).Message.ShouldContain(message);

    private static NodeOptions Load(string flags, params string[] lines)
    {
        var variables = lines.Select(line => line.Split('=', 2)).ToDictionary(parts => parts[0], parts => parts[1]);
        return EtcdCommand.Load(new FlagSet(flags.Split(' ', StringSplitOptions.RemoveEmptyEntries), variables), variables).Options;
    }
}
