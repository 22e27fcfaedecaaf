using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Reading;

namespace ActorQuorum.Tests.Configuration;

// The errors for unknown keys, invalid values and missing files.
public sealed partial class NodeOptionsReaderTests
{
    [Theory]
    [InlineData("node.nam = n1", "unknown key 'node.nam'; did you mean 'node.name'?")]
    [InlineData("election.timout = 5s", "unknown key 'election.timout'; did you mean 'election.timeout'?")]
    [InlineData("limits.timeout = 5s", "unknown key 'limits.timeout'; did you mean 'election.timeout'?")]
    [InlineData("logging.colour = on", "unknown key 'logging.colour'; the keys of logging are level, levels, console, file.")]
    [InlineData("logging.format = json", "unknown key 'logging.format'; did you mean 'logging.console.format'?")]
    [InlineData("logging.levels.elections = debug", "unknown key 'logging.levels.elections'; did you mean 'logging.levels.election'?")]
    [InlineData("metrics.otlp.endpiont = x", "unknown key 'metrics.otlp.endpiont'; did you mean 'metrics.otlp.endpoint'?")]
    [InlineData("runtimes = pool", "unknown key 'runtimes'; did you mean 'runtime'?")]
    [InlineData("elections { timeout = 5s }", "unknown key 'elections'; did you mean 'election'?")]
    [InlineData("cluster.members.n1.peers = x", "unknown key 'cluster.members.n1.peers'; did you mean 'cluster.members.n1.peer'?")]
    [InlineData(
        "cluster.members.n1.weight = x",
        "unknown key 'cluster.members.n1.weight'; the keys of cluster.members.n1 are peer, client, name.")]
    public void An_unknown_key_is_an_error_with_a_suggestion(string text, string problem) => Fails(text).ShouldBe((2, problem));

    [Fact]
    public void The_error_for_an_unknown_key_lists_all_keys_if_none_is_similar() => Fails("zoo = 1").ShouldBe(
        (2, $"unknown key 'zoo'; the keys of actorquorum are {string.Join(", ", ReferenceConfiguration.Values.Fields.Keys)}."));

    [Theory]
    [InlineData("election = fast", "election must be an object, election { … }, but is \"fast\".")]
    [InlineData("election.timeout = [1]", "election.timeout must be a duration such as 50ms, 7s or 2m, but is an array.")]
    [InlineData("election.timeout = soon", "election.timeout must be a duration such as 50ms, 7s or 2m, but is \"soon\".")]
    [InlineData("election.timeout = true", "election.timeout must be a duration such as 50ms, 7s or 2m, but is true.")]
    [InlineData("election.timeout = null", "election.timeout must be a duration such as 50ms, 7s or 2m, but is null.")]
    [InlineData("election.timeout = 1h", "election.timeout must be from 2ms to 5m, but is \"1h\".")]
    [InlineData("election.priority = -1", "election.priority must be from 0 to 100, but is -1.")]
    [InlineData("election.priority = 101", "election.priority must be from 0 to 100, but is 101.")]
    [InlineData("election.heartbeat = 0", "election.heartbeat must be from 1ms to 10s, but is 0.")]
    [InlineData(
        "storage.segment-size = 64 parsecs",
        "storage.segment-size must be a size such as 512KiB, 64MiB or 1GiB, but is \"64 parsecs\".")]
    [InlineData("storage.segment-size = 1kB", "storage.segment-size must be from 64KiB to 1GiB, but is \"1kB\".")]
    [InlineData("storage.reserve = -1", "storage.reserve must be from 0B to 1TiB, but is -1.")]
    [InlineData("storage = {kind = null}", "storage.kind must not be null: remove the key to use its default.")]
    [InlineData("limits.turn = 1.5", "limits.turn must be a whole number, but is 1.5.")]
    [InlineData("limits.turn = 1e99", "limits.turn must be a whole number, but is 1e99.")]
    [InlineData("limits.turn = 0", "limits.turn must be from 1 to 100000, but is 0.")]
    [InlineData(
        "limits.frame-size = 2MiB",
        "limits.frame-size is invalid: limits.frame-size (2097152 bytes) must be at least limits.request-size (1572864) and "
        + "limits.append-size (1048576) together, because a frame can contain a full AppendEntries and one more command.")]
    [InlineData(
        "limits.pending-size = 1MiB",
        "limits.pending-size is invalid: limits.pending-size (1048576 bytes) must be at least limits.request-size (1572864).")]
    [InlineData(
        "limits.append-size = 7MiB",
        "limits.append-size is invalid: limits.frame-size (8388608 bytes) must be at least limits.request-size (1572864) and "
        + "limits.append-size (7340032) together, because a frame can contain a full AppendEntries and one more command.")]
    [InlineData(
        "logging.level = loud",
        "logging.level must be one of trace, debug, info, information, warning, warn, error, critical, none, but is \"loud\".")]
    [InlineData("logging.file = \"\"", "logging.file.path must be a non-empty string, but is \"\".")]
    [InlineData(
        "logging.file = null, logging.file { format = json }",
        "this object replaces an earlier string for logging.file: write logging.file.path instead of the string.")]
    [InlineData("logging.console.format = xml", "logging.console.format must be one of text, json, but is \"xml\".")]
    [InlineData("logging.file { path = a.log, keep = 0 }", "logging.file.keep must be from 1 to 10000, but is 0.")]
    [InlineData(
        "logging.levels.http = loud",
        "logging.levels.http must be one of trace, debug, info, information, warning, warn, error, critical, none, but is \"loud\".")]
    [InlineData("runtime = fibers", "runtime must be one of loop, pool, threads, but is \"fibers\".")]
    [InlineData("server.tls.key = a.key", "server.tls.key has no effect without a certificate: set server.tls.certificate.")]
    [InlineData(
        "server.tls.client-certificates = required",
        "server.tls.client-certificates has no effect without a certificate: set server.tls.certificate.")]
    [InlineData(
        "server.tls { certificate = a.crt, client-certificates = required }",
        "server.tls.client-certificates requires a CA certificate: set server.tls.authority.")]
    [InlineData("server.tls.allow-plain = true", "server.tls.allow-plain has no effect without a certificate: set server.tls.certificate.")]
    [InlineData(
        "server.tls { certificate = a.crt, client-certificates = required, authority = ca.crt, allow-plain = true }",
        "server.tls.allow-plain contradicts server.tls.client-certificates = required: use optional until all clients use TLS.")]
    [InlineData(
        "server.tls { certificate = a.crt, authority = ca.crt }",
        "server.tls.authority has no effect, because clients are not asked for certificates: "
        + "set server.tls.client-certificates to required or optional.")]
    [InlineData(
        "metrics.otlp.endpoint = \"collector:4318\"",
        "metrics.otlp.endpoint must be a URL such as \"http://127.0.0.1:4318/v1/metrics\", but is \"collector:4318\".")]
    [InlineData(
        "metrics.otlp { endpoint = \"http://c/v1/metrics\", interval = 10ms }",
        "metrics.otlp.interval must be from 1s to 60m, but is \"10ms\".")]
    [InlineData(
        "server.allowed-hosts = [a, {}]",
        "server.allowed-hosts must be an array of strings such as [\"a\", \"b\"], but contains an object.")]
    [InlineData("peers.insecure = maybe", "peers.insecure must be one of true, false, on, off, yes, no, 1, 0, but is \"maybe\".")]
    [InlineData(
        "server.admin-address = \"2390\"",
        "server.admin-address must be \"host:port\" with a port from 1 to 65535, such as \"127.0.0.1:7101\", but is \"2390\".")]
    [InlineData(
        "server.allowed-hosts = [null]",
        "server.allowed-hosts must be an array of strings such as [\"a\", \"b\"], but contains null.")]
    [InlineData("node.data-dir = {}", "node.data-dir must be a non-empty string, but is an object.")]
    [InlineData("cluster.id = \"a b\"", "cluster.id must have 1 to 64 letters (a-z, A-Z), digits, '.', '_' and '-', but is \"a b\".")]
    [InlineData("cluster.id = null", "cluster.id must not be null: remove the key to use its default.")]
    [InlineData(
        "election.heartbeat = 200ms",
        "election.heartbeat is invalid: the heartbeat of 200ms must be at most half of the timeout of 300ms, "
        + "or a single lost heartbeat would depose the leader.")]
    [InlineData(
        "election.timeout = 99ms",
        "election.timeout is invalid: the heartbeat of 50ms must be at most half of the timeout of 99ms, "
        + "or a single lost heartbeat would depose the leader.")]
    public void An_invalid_value_is_an_error(string text, string problem) => Fails(text).ShouldBe((2, problem));

    [Theory]
    [InlineData(
        "node.name = n9",
        "node.name is 'n9', but the members are n1, n2: use one of these names, or add the node to cluster.members.")]
    [InlineData("node.name = \"n/1\"", "node.name must have 1 to 64 letters (a-z, A-Z), digits, '.', '_' and '-', but is \"n/1\".")]
    [InlineData(
        "cluster.members = null",
        "cluster.members must be an object, members { n1 { … } }, with the name of each member as its key.")]
    [InlineData(
        "cluster.members = null, cluster.members = {}",
        "cluster.members is empty: add at least one member, for example n1 { peer = \"host:port\", client = \"host:port\" }.")]
    [InlineData("cluster.members.n1 = x", "cluster.members.n1 must be an object with peer and client, but is \"x\".")]
    [InlineData("cluster.members.n3.peer = \"h:9\"", "cluster.members.n3.client is missing: write client = \"host:port\".")]
    [InlineData(
        "cluster.members.\"..\" {}",
        "the name of a member of cluster.members must have 1 to 64 letters (a-z, A-Z), digits, '.', '_' and '-', but is \"..\".")]
    [InlineData(
        "cluster.members.n1.peer = \"H:2\"",
        "cluster.members.n1.client is \"h:2\", which is also the value of cluster.members.n1.peer: "
        + "each address needs its own host or port.")]
    [InlineData(
        "cluster.members.n2.client = \"h:1\"",
        "cluster.members.n2.client is \"h:1\", which is also the value of cluster.members.n1.peer: "
        + "each address needs its own host or port.")]
    public void An_invalid_member_is_an_error(string text, string problem) => Fails(text).Problem.ShouldBe(problem);

    [Theory]
    [InlineData("\"h:0\"")]
    [InlineData("\"h:65536\"")]
    [InlineData("\"h:-1\"")]
    [InlineData("\"h:+1\"")]
    [InlineData("\"h: 1\"")]
    [InlineData("\"h:\"")]
    [InlineData("\":1\"")]
    [InlineData("h")]
    [InlineData("7101")]
    [InlineData("\"h h:1\"")]
    [InlineData("\"::1:1\"")]
    [InlineData("\"[::1:1\"")]
    [InlineData("\"[127.0.0.1]:1\"")]
    [InlineData("\"tcp://h:1\"")]
    [InlineData("[\"h:1\"]")]
    public void An_address_is_a_host_and_a_port(string address) => Fails($"cluster.members.n2.peer = {address}").Problem.ShouldStartWith(
        "cluster.members.n2.peer must be \"host:port\" with a port from 1 to 65535, such as \"127.0.0.1:7101\", but is ");

    [Theory]
    [InlineData(15, true)]
    [InlineData(16, false)]
    public void A_cluster_has_at_most_fifteen_members(int count, bool isAllowed)
    {
        var members = string.Join(", ", Enumerable.Range(1, count).Select(i => $"n{i} {{ peer = \"h{i}:1\", client = \"h{i}:2\" }}"));
        var text = $"node.name = n1, cluster.members = null, cluster.members {{ {members} }}";
        if (isAllowed)
            Load(text).Members.Count.ShouldBe(15);
        else
            Fails(text).ShouldBe(
                (2, "cluster.members has 16 members, but at most 15 are allowed, because each write waits for a majority."));
    }

    [Theory]
    [InlineData(
        "n9",
        "node.name is 'n9' (from the command line), but the members are n1, n2: "
        + "use one of these names, or add the node to cluster.members.")]
    [InlineData("../n1", "node.name must have 1 to 64 letters (a-z, A-Z), digits, '.', '_' and '-', but is \"../n1\".")]
    [InlineData("", "node.name must be a non-empty string, but is \"\".")]
    public void An_invalid_name_on_the_command_line_is_an_error(string name, string problem) =>
        Should.Throw<ConfigurationException>(() => NodeOptionsReader.Load(Write(""), name))
            .Message.ShouldBe($"{_files.GetPath("x.conf")}:1: {problem}");

    [Theory]
    [InlineData("actorqourum { node.name = n1 }", "unknown key 'actorqourum'; did you mean 'actorquorum'?")]
    [InlineData("akka {}", "the object 'actorquorum' is missing: write the node's settings as actorquorum { … }.")]
    [InlineData("", "the object 'actorquorum' is missing: write the node's settings as actorquorum { … }.")]
    [InlineData("actorquorum = 5", "actorquorum must be an object, actorquorum { … }, but is 5.")]
    [InlineData(
        "actorquorum {}",
        "cluster.members is empty: add at least one member, for example n1 { peer = \"host:port\", client = \"host:port\" }.")]
    [InlineData("actorquorum {", "the object that starts here is not closed: add '}'.")]
    public void A_file_without_the_settings_of_a_node_is_an_error(string text, string problem) =>
        Should.Throw<ConfigurationException>(() => NodeOptionsReader.Load(_files.Write("x.conf", text)))
            .Message.ShouldBe($"{_files.GetPath("x.conf")}:1: {problem}");

    [Fact]
    public void A_missing_file_is_an_error()
    {
        var path = _files.GetPath("no.conf");
        Should.Throw<ConfigurationException>(() => NodeOptionsReader.Load(path)).Message.ShouldBe(
            $"{path}:1: the file does not exist (looked for '{path}'): check its name and the current directory.");
        Should.Throw<ConfigurationException>(() => NodeOptionsReader.Load("")).Message.ShouldContain("expected a file name");
        Should.Throw<ConfigurationException>(() => NodeOptionsReader.Load(_files.GetPath(".")))
            .Message.ShouldContain("this is a directory");
    }

    [Fact]
    public void An_error_names_the_included_file_that_has_the_key()
    {
        var included = _files.Write("cluster.conf", $"actorquorum {{\n election.timout = 1s\n {Cluster} }}");
        var path = _files.Write("n1.conf", "include \"cluster.conf\"\nactorquorum.node.name = n1");
        Should.Throw<ConfigurationException>(() => NodeOptionsReader.Load(path))
            .Message.ShouldStartWith($"{included}:2: unknown key 'election.timout'");
    }

    [Fact]
    public async Task A_missing_include_is_reported()
    {
        var path = _files.Write("n1.conf", "include \"cluster.conf\"\nactorquorum.node.name = n1");
        var warning = $"{path}:1: nothing is included, because 'cluster.conf' does not exist.";
        Should.Throw<ConfigurationException>(() => NodeOptionsReader.Load(path)).Message.ShouldEndWith(warning);

        path = _files.Write(
            "n1.conf",
            $"include \"cluster.conf\"\nactorquorum {{ {Cluster}\n node.name = n1, storage.kind = memory, "
            + $"cluster.members.n1.peer = \"{Loopback.FreeAddress()}\" }}");
        var loggers = new RecordingLoggers();
        await using var node = await QuorumNode.StartAsync(NodeOptionsReader.Load(path), loggers);
        loggers.Lines.ShouldContain(line => line.Contains(warning, StringComparison.Ordinal));
    }
}
