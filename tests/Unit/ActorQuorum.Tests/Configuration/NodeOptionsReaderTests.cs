using ActorQuorum.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Tests.Configuration;

[Trait("Row", "RP-1")]
public sealed partial class NodeOptionsReaderTests : IDisposable
{
    private const string Cluster =
        "cluster { id = c, members { n1 { peer = \"h:1\", client = \"h:2\" }, n2 { peer = \"h:3\", client = \"[::1]:4\" } } }";

    private readonly ScratchFolder _files = ScratchFolder.InTemp();

    public void Dispose() => _files.Dispose();

    [Fact]
    public void All_settings_are_read()
    {
        var options = Load("""
            node { name = n2, data-dir = /var/lib/q }
            peers.insecure = true
            peers.lanes = false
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
            HasPeerLanes = false,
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
        Fails("storage = ${actorquorum.runtime}\nstorage.reserve = 0").ShouldBe(
            (3, "this object replaces an earlier string for storage: write storage.kind instead of the string."));

    [Fact]
    public void Other_root_keys_are_ignored_and_can_be_used_as_variables()
    {
        var path = _files.Write(
            "x.conf",
            $"akka {{ loglevel = INFO }}\nbeat = 20ms\nactorquorum {{ node.name = n1, election.heartbeat = ${{beat}}, {Cluster} }}");
        NodeOptionsReader.Load(path).Election.Heartbeat.ShouldBe(TimeSpan.FromMilliseconds(20));
    }

    [Theory]
    [InlineData("actorquorum-beat = 20ms", "${actorquorum-beat}")]
    [InlineData("actorquorum-site { beat = 20ms }", "${actorquorum-site.beat}")]
    public void A_variable_can_be_named_like_the_root_key(string variable, string use)
    {
        var path = _files.Write("x.conf", $"{variable}\nactorquorum {{ node.name = n1, election.heartbeat = {use}, {Cluster} }}");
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
