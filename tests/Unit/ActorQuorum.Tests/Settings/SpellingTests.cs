using ActorQuorum.Configuration;

namespace ActorQuorum.Tests.Settings;

/// <summary>Values as people write them in a file.</summary>
public sealed class SpellingTests : IDisposable
{
    private const string Node = "actorquorum { node.name = n1, cluster { id = c, members.n1 { peer = \"h:1\", client = \"h:2\" } }\n";

    private readonly ScratchFolder _files = ScratchFolder.InTemp();

    public void Dispose() => _files.Dispose();

    [Theory]
    [InlineData("2 minutes", 120)]
    [InlineData("1s500000µs", 1.5)]
    [InlineData("1m30s", 90)]
    [InlineData("\"00:00:02\"", 2)]
    [InlineData("\"0:01:02.5\"", 62.5)]
    public void A_duration_has_its_usual_meaning(string text, double seconds) =>
        Load($"election.timeout = {text}").Election.Timeout.ShouldBe(TimeSpan.FromSeconds(seconds));

    [Theory]
    [InlineData("election.timeout = 2 sec", "must be a duration such as")]
    [InlineData("election.timeout = 2M", "must be a duration such as")]
    [InlineData("storage.quota = 512mb", "must be a size such as")]
    [InlineData("storage.quota = 1gib", "must be a size such as")]
    public void A_unit_that_HOCON_lacks_is_rejected(string setting, string message) =>
        Should.Throw<ConfigurationException>(() => Load(setting)).Message.ShouldContain(message);

    [Fact]
    public void Off_turns_a_check_or_a_limit_off()
    {
        var options = Load("storage.check-interval = off, compaction { max-age = Never, max-revisions = false }");
        (options.Log.CheckInterval, options.Compaction.MaxAge, options.Compaction.MaxRevisions).ShouldBe((null, null, null));
    }

    [Fact]
    public void An_address_can_be_a_URL_and_a_listen_address_can_omit_its_host()
    {
        var options = Load("""
            cluster.members.n1 { peer = "http://a:7101", client = "HTTP://[::1]:2391/" }
            cluster.join = ["http://b:1", "https://c:2"]
            peers.listen = ":7101", server { listen = "http://*:1, [::]:2", admin-address = "http://a:3" }
            """);
        options.Members.ShouldBe([new("n1", "a:7101", "[::1]:2391")]);
        options.JoinAddresses.ShouldBe(["b:1", "https://c:2"]);
        (options.PeerListenAddress, options.Server.AdminAddress).ShouldBe(("0.0.0.0:7101", "a:3"));
        options.Server.ListenAddresses.ShouldBe(["0.0.0.0:1", "[::]:2"]);
    }

    [Theory]
    [InlineData("peers.listen = 127.0.0.1:7101", "write peers.listen = \"127.0.0.1:7101\"")]
    [InlineData("peers { listen = [::1]:7101 }", "write listen = \"[::1]:7101\"")]
    [InlineData("server.listen = [a:1, b:2]", "write \"a:1\"")]
    [InlineData("peers.listen = http://a:1 # mine", "write peers.listen = \"http://a:1\"")]
    [InlineData("election.timeout = 00:00:02", "write election.timeout = \"00:00:02\"")]
    [InlineData("server.tls.password = top:secret", "write server.tls.password = \"…\"")]
    [InlineData("node.data-dir = C:\\data\\n1", "write node.data-dir = \"C:/data/n1\"")]
    [InlineData("node.data-dir = \"C:\\data\\n1\"", "Windows path")]
    [InlineData("node.data-dir = \"C:\\users\"", "Windows path")]
    [InlineData("node.data-dir = \"C:\\temp\\\"", "Windows path")]
    [InlineData("node.data-dir = \"D:\\raft\\n1\"", "write \"D:/raft/n1\"")]
    [InlineData("logging.file = \"D:\\temp\\n1.log\"", "write \"D:/temp/n1.log\"")]
    [InlineData("akka.remote.socket.tls.authority.path = \"D:\\tls\"", "write \"D:/tls\"")]
    [InlineData("node.data-dir = '/var/q'", "quotes would be part of the name")]
    [InlineData("node.data-dir = “/var/q”", "quotes would be part of the name")]
    [InlineData("node.data-dir = \"~/q\"", "only a shell expands ~")]
    [InlineData("node.data-dir = \"${HOME}/q\"", "not expanded")]
    [InlineData("node.data-dir = \"%APPDATA%/q\"", "not expanded")]
    [InlineData("peers.dial = [\"a:1\"]", "not NAME=HOST:PORT")]
    [InlineData("peers.dial = \"n2=a:1,n2=b:1\"", "two addresses for n2")]
    [InlineData("peers.dial = \"n2=0.0.0.0:1\"", "wildcard")]
    [InlineData("election.timeout = \"00:30\"", "must be a duration")]
    [InlineData("cluster.members.n1.peer = \"https://a:1\"", "set akka.remote.socket.tls.enabled")]
    [InlineData("cluster.members.n1.client = \"https://a:1\"", "set server.tls.certificate")]
    public void An_ambiguous_value_is_refused_with_its_cause(string line, string advice)
    {
        var error = Should.Throw<ConfigurationException>(() => Load(line));
        error.Message.ShouldContain(advice);
        error.Line.ShouldBe(2);
    }

    [Fact]
    public void A_directory_with_an_odd_name_still_opens_if_it_exists()
    {
        var directory = Directory.CreateDirectory(_files.GetPath("%DATA%")).FullName.Replace('\\', '/');
        Load($"node.data-dir = \"{directory}\"").DataDirectory.ShouldBe(directory);
    }

    [Theory]
    [InlineData("}\nelection { timeout = 2s", "'election' has no effect here")]
    [InlineData("}\nakka { remote.dot-netty.tcp.enable-ssl = on", "akka.remote.dot-netty has no effect")]
    [InlineData("}\nakka { remote.socket.encrypt = on", "akka.remote.socket.encrypt has no effect")]
    public void A_setting_without_effect_causes_a_warning(string text, string warning) =>
        Load(text).Warnings.ShouldHaveSingleItem().ShouldContain(warning);

    [Fact]
    public void A_root_key_that_a_substitution_uses_causes_no_warning() =>
        Load("election = ${election} }\nelection { timeout = 2s").Warnings.ShouldBeEmpty();

    private NodeOptions Load(string settings) => NodeOptionsReader.Load(_files.Write("node.conf", $"{Node}{settings}\n}}"));
}
