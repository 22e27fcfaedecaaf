using ActorQuorum.Configuration;
using ActorQuorum.Tests.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Tests.Configuration;

[Trait("Row", "RP-1")]
public sealed class NodeOptionsReaderTests : IDisposable
{
    private const string Cluster =
        "cluster { id = c, members { n1 { peer = \"h:1\", client = \"h:2\" }, n2 { peer = \"h:3\", client = \"[::1]:4\" } } }";

    private readonly ConfigurationFiles _files = new();

    public void Dispose() => _files.Dispose();

    [Fact]
    public void All_settings_are_read()
    {
        var options = Load("""
            node { name = n2, data-dir = /var/lib/q }
            peers.insecure = true
            election { heartbeat = 10ms, timeout = 1s }
            storage { kind = memory, segment-size = 1MiB, reserve = 0 }
            snapshot {
              entries = 7, size = 2MiB, trailing-entries = 8, trailing-size = 9KiB, held-entries = 10, held-size = 11MiB, rate = 3MiB
              chunk-size = 5KiB
            }
            limits {
              request-size = 2KiB, frame-size = 70000, pending-requests = 3, client-memory = 32MiB, request-timeout = 2s, append-size = 4kB
              append-window = 5, catch-up-rate = 4MiB, apply-window = 18, turn = 6, peer-queue = 17
            }
            runtime = threads
            metrics.otlp { endpoint = "http://collector:4318/v1/metrics", interval = 1m, timeout = 1s }
            server {
              allowed-hosts = [quorum.example, 10.0.0.1], admin-address = "127.0.0.1:2390"
              tls {
                certificate = a.crt, key = a.key, password = secret
                client-certificates = optional, authority = ca.crt, allow-plain = on
              }
            }
            roles { on-leader = "bin/up here", on-follower = /bin/down, timeout = 3s }
            logging {
              level = debug
              levels {
                node = trace, election = info, storage = none, transport = warn
                roles = debug, server = error, process = critical, http = info
              }
              console.format = json, file { path = "logs/n2.log", format = json, size-limit = 1MiB, keep = 2 }
            }
            """);
        options.ShouldBe(new NodeOptions
        {
            Name = "n2",
            DataDirectory = "/var/lib/q",
            ClusterName = "c",
            Members = options.Members,
            Storage = StorageKind.Memory,
            HasInsecurePeers = true,
            Election = new() { Heartbeat = TimeSpan.FromMilliseconds(10), Timeout = TimeSpan.FromSeconds(1) },
            Log = new() { SegmentSizeBytes = 1 << 20, ReserveBytes = 0 },
            Snapshot = new()
            {
                Entries = 7, SizeBytes = 2 << 20, TrailingEntries = 8, TrailingSizeBytes = 9 << 10,
                HeldEntries = 10, HeldSizeBytes = 11 << 20,
                RateBytes = 3 << 20, ChunkSizeBytes = 5 << 10,
            },
            Limits = new()
            {
                RequestSizeBytes = 2048,
                FrameSizeBytes = 70_000,
                PendingRequests = 3,
                ClientMemoryBytes = 32 << 20,
                RequestTimeout = TimeSpan.FromSeconds(2),
                AppendSizeBytes = 4000,
                AppendWindow = 5,
                CatchUpRateBytes = 4 << 20,
                ApplyWindow = 18,
                TurnMessages = 6,
                PeerQueue = 17,
            },
            Runtime = NodeRuntime.Threads,
            Metrics = new()
            {
                Otlp = new()
                {
                    Endpoint = new("http://collector:4318/v1/metrics"),
                    Interval = TimeSpan.FromMinutes(1), Timeout = TimeSpan.FromSeconds(1),
                },
            },
            Server = new()
            {
                AllowedHosts = options.Server.AllowedHosts, AdminAddress = "127.0.0.1:2390",
                Tls = new()
                {
                    Certificate = "a.crt", Key = "a.key", Password = "secret",
                    ClientCertificates = ClientCertificates.Optional, Authority = "ca.crt", AllowsPlain = true,
                },
            },
            Roles = new() { OnLeader = "bin/up here", OnFollower = "/bin/down", Timeout = TimeSpan.FromSeconds(3) },
            Logging = new()
            {
                Level = LogLevel.Debug,
                Levels = new()
                {
                    Node = LogLevel.Trace, Election = LogLevel.Information, Storage = LogLevel.None, Transport = LogLevel.Warning,
                    Roles = LogLevel.Debug, Server = LogLevel.Error, Process = LogLevel.Critical, Http = LogLevel.Information,
                },
                ConsoleFormat = LogFormat.Json,
                File = new() { Path = "logs/n2.log", Format = LogFormat.Json, SizeLimitBytes = 1 << 20, Keep = 2 },
            },
        });
        options.Members.ShouldBe([new("n1", "h:1", "h:2"), new("n2", "h:3", "[::1]:4")]);
        options.Server.AllowedHosts.ShouldBe(["quorum.example", "10.0.0.1"]);
    }

    [Fact]
    [Trait("Row", "QC-9")]
    public void Each_role_script_is_optional_and_has_a_time_limit()
    {
        Load("node.name = n1, roles.on-leader = up").Roles.ShouldBe(new RoleOptions { OnLeader = "up" });
        Fails("roles.timeout = 0").ShouldBe((2, "roles.timeout must be from 100ms to 60m, but is 0."));
        Fails("roles.on-leader = []").Problem.ShouldContain("roles.on-leader must be a non-empty string");
        Fails("roles.on-master = x").Problem.ShouldContain(
            "unknown key 'roles.on-master'; the keys of roles are on-leader, on-follower, timeout.");
    }

    [Fact]
    public void A_string_value_for_the_log_file_is_shorthand_for_its_path() =>
        Load("node.name = n1, logging.file = a.log").Logging.File.ShouldBe(new LogFileOptions { Path = "a.log" });

    [Fact]
    public void Members_are_sorted_by_name() =>
        Load("node.name = n1, cluster.members { m9 { peer = \"h:5\", client = \"h:6\" }, m10 { peer = \"h:7\", client = \"h:8\" } }")
            .Members.Select(m => m.Name).ShouldBe(["m10", "m9", "n1", "n2"]);

    [Fact]
    [Trait("Row", "RN-5")]
    public void A_string_value_for_storage_is_shorthand_for_its_kind()
    {
        var options = Load("node.name = n1\nstorage = memory");
        options.Storage.ShouldBe(StorageKind.Memory);
        options.Log.ShouldBe(new StorageOptions());
        Fails("storage = tape").ShouldBe((2, "storage.kind must be one of disk, memory, but is \"tape\"."));
    }

    [Fact]
    public void An_object_that_would_replace_the_storage_shorthand_is_an_error() =>
        Fails("storage = memory\nstorage.reserve = 0").ShouldBe(
            (3, "this object replaces an earlier string for storage: write storage.kind instead of the string."));

    [Fact]
    public void Other_root_keys_are_ignored_and_can_be_used_as_variables()
    {
        var path = _files.Write(
            "x.conf",
            $"akka {{ loglevel = INFO }}\nbeat = 20ms\nactorquorum {{ node.name = n1, election.heartbeat = ${{beat}}, {Cluster} }}");
        NodeOptionsReader.Load(path).Election.Heartbeat.ShouldBe(TimeSpan.FromMilliseconds(20));
    }

    [Fact]
    public void Substitutions_can_use_the_defaults() =>
        Load("node.name = n1, limits { request-size = 1MiB, append-size = ${actorquorum.limits.request-size} }")
            .Limits.AppendSizeBytes.ShouldBe(1 << 20);

    [Theory]
    [InlineData("", "data/n2")]
    [InlineData("node.name = n1", "data/n2")]
    [InlineData("node.data-dir = /var/lib/q", "/var/lib/q/n2")]
    [InlineData("node.data-dir = /var/lib/q/", "/var/lib/q/n2")]
    [InlineData("node { name = n1, data-dir = /var/lib/q }", "/var/lib/q/n2")]
    [InlineData("node { name = n1, data-dir = /var/lib/n1 }", "/var/lib/n2")]
    [InlineData("node { name = n2, data-dir = /var/lib/q }", "/var/lib/q")]
    [InlineData("node { data-dir = /n2/data }", "/n2/data")]
    [InlineData("node { data-dir = \"q-\"${actorquorum.node.name}/x }", "q-n2/x")]
    public void A_node_named_on_the_command_line_has_its_own_directory(string text, string directory)
    {
        var options = NodeOptionsReader.Load(Write(text), "n2");
        (options.Name, options.DataDirectory).ShouldBe(("n2", directory));
    }

    [Fact]
    public void Without_a_name_on_the_command_line_the_configured_directory_is_used() =>
        Load("node { name = n1, data-dir = \"q-\"${actorquorum.node.name} }").DataDirectory.ShouldBe("q-n1");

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
        "unknown key 'cluster.members.n1.weight'; the keys of cluster.members.n1 are peer, client.")]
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
    [InlineData("logging.file = \"\"", "logging.file must be a non-empty string, but is \"\".")]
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
        "server.tls.client-certificates requires a certificate authority: set server.tls.authority.")]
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
    [InlineData("peers.insecure = maybe", "peers.insecure must be one of true, false, on, off, yes, no, but is \"maybe\".")]
    [InlineData(
        "server.admin-address = \"2390\"",
        "server.admin-address must be \"host:port\" with a port from 1 to 65535, such as \"127.0.0.1:2390\", but is \"2390\".")]
    [InlineData(
        "server.allowed-hosts = null",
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
    [InlineData("\"http://h:1\"")]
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
    [Trait("Issue", "16.8")]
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

    private NodeOptions Load(string text) => NodeOptionsReader.Load(Write(text));

    private string Write(string text) => _files.Write("x.conf", $"actorquorum {{ {Cluster}\n{text}\n}}");

    /// <summary>Returns the error's line number and message. The given text starts on line 2 of the file.</summary>
    private (int Line, string Problem) Fails(string text)
    {
        var path = Write(text.Contains("node.name", StringComparison.Ordinal) ? text : text + "\nnode.name = n1");
        var error = Should.Throw<ConfigurationException>(() => NodeOptionsReader.Load(path));
        var location = $"{path}:{error.Line}: ";
        error.Message.ShouldStartWith(location);
        return (error.Line, error.Message[location.Length..]);
    }
}
