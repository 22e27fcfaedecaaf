using ActorQuorum.Compatibility.Tests.Items;
using ActorQuorum.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Compatibility.Tests.FirstRelease;

public sealed class OldSettingsTests
{
    private const int KiB = 1 << 10;
    private const int MiB = 1 << 20;

    /// <summary>Every key of the first release, each with a value that is not its default.</summary>
    private static readonly NodeOptions s_options = SettingItems.Load("""
        actorquorum {
          node { name = n2, data-dir = "/srv/q" }
          cluster { id = shop, members.n2 { peer = "127.0.0.1:7102", client = "127.0.0.1:2392" } }
          election {
            protocol = constant, heartbeat = 51ms, timeout = 301ms
            constant {
              metric = port, heartbeat = 201ms, settle = 202ms, discovery-window = 3s, stop-acting = 501ms, lost = 801ms, on-minority = wait
            }
          }
          discovery {
            listen = "127.0.0.1:8081", advertise = "127.0.0.2", address = "127.255.255.255", port = 5596
            first-pause = 101ms, longest-pause = 6s
          }
          storage { kind = memory, segment-size = 1MiB, reserve = 2MiB }
          snapshot {
            entries = 11, size = 3MiB, trailing-entries = 12, trailing-size = 4MiB, held-entries = 13, held-size = 5MiB, rate = 6MiB
            chunk-size = 128KiB
          }
          limits {
            request-size = 7MiB, frame-size = 32MiB, pending-requests = 14, pending-size = 9MiB, request-timeout = 8s, append-size = 10MiB
            append-window = 15, catch-up-rate = 11MiB, apply-window = 16, turn = 17, peer-queue = 18
          }
          runtime = threads
          metrics.otlp { endpoint = "http://127.0.0.1:4319/m", interval = 16s, timeout = 4s }
          roles { on-leader = "up.sh", on-follower = "down.sh", timeout = 31s }
          logging {
            level = error
            levels {
              node = trace, election = debug, storage = info, transport = warning, roles = error, server = critical, process = none
              http = debug
            }
            console.format = json
            file { path = "a.log", format = json, size-limit = 12MiB, keep = 19 }
          }
        }
        """);

    [Fact]
    public void The_node_and_its_elections_keep_their_settings()
    {
        (s_options.Name, s_options.DataDirectory, s_options.ClusterName).ShouldBe(("n2", "/srv/q", "shop"));
        s_options.Members[1].ShouldBe(new("n2", "127.0.0.1:7102", "127.0.0.1:2392"));
        s_options.Runtime.ShouldBe(NodeRuntime.Threads);
        s_options.Roles.ShouldBe(new() { OnLeader = "up.sh", OnFollower = "down.sh", Timeout = Ms(31_000) });
        s_options.Election.ShouldBe(new()
        {
            Protocol = ElectionProtocol.Constant, Heartbeat = Ms(51), Timeout = Ms(301),
            Constant = new()
            {
                Metric = VotingMetric.Port, Heartbeat = Ms(201), Settle = Ms(202), DiscoveryWindow = Ms(3000), StopActing = Ms(501),
                Lost = Ms(801), OnMinority = OnMinority.Wait,
            },
        });
        s_options.Discovery.ShouldBe(new()
        {
            Listen = "127.0.0.1:8081", Advertise = "127.0.0.2", Address = "127.255.255.255", Port = 5596, FirstPause = Ms(101),
            MaxPause = Ms(6000),
        });
    }

    [Fact]
    public void Storage_and_limits_keep_their_settings()
    {
        (s_options.Storage, s_options.Log.SegmentSizeBytes, s_options.Log.ReserveBytes).ShouldBe((StorageKind.Memory, MiB, 2 * MiB));
        s_options.Snapshot.ShouldBe(new()
        {
            Entries = 11, SizeBytes = 3 * MiB, TrailingEntries = 12, TrailingSizeBytes = 4 * MiB, HeldEntries = 13, HeldSizeBytes = 5 * MiB,
            RateBytes = 6 * MiB, ChunkSizeBytes = 128 * KiB,
        });
        s_options.Limits.ShouldBe(new()
        {
            RequestSizeBytes = 7 * MiB, FrameSizeBytes = 32 * MiB, PendingRequests = 14, PendingSizeBytes = 9 * MiB,
            RequestTimeout = Ms(8000), AppendSizeBytes = 10 * MiB, AppendWindow = 15, CatchUpRateBytes = 11 * MiB, ApplyWindow = 16,
            TurnMessages = 17, PeerQueue = 18,
        });
    }

    [Fact]
    public void Metrics_and_logging_keep_their_settings()
    {
        s_options.Metrics.Otlp.ShouldBe(new() { Endpoint = new("http://127.0.0.1:4319/m"), Interval = Ms(16_000), Timeout = Ms(4000) });
        s_options.Logging.ShouldBe(new()
        {
            Level = LogLevel.Error,
            Levels = new()
            {
                Node = LogLevel.Trace, Election = LogLevel.Debug, Storage = LogLevel.Information, Transport = LogLevel.Warning,
                Roles = LogLevel.Error, Server = LogLevel.Critical, Process = LogLevel.None, Http = LogLevel.Debug,
            },
            ConsoleFormat = LogFormat.Json,
            File = new() { Path = "a.log", Format = LogFormat.Json, SizeLimitBytes = 12 * MiB, Keep = 19 },
        });
    }

    [Fact]
    public void The_akka_runtime_is_the_default_one() =>
        SettingItems.Load("actorquorum.runtime = akka").Runtime.ShouldBe(SettingItems.Load("").Runtime);

    [Theory]
    [InlineData("actorquorum-dir = \"/srv\"", "${actorquorum-dir}")]
    [InlineData("actorquorum-site { dir = \"/srv\" }", "${actorquorum-site.dir}")]
    public void A_variable_can_be_named_like_the_root_key(string variable, string use) =>
        SettingItems.Load($"{variable}\nactorquorum.node.data-dir = {use}").DataDirectory.ShouldBe("/srv");

    [Fact]
    public void Settings_under_a_misspelled_root_key_are_refused() =>
        Should.Throw<ConfigurationException>(() => SettingItems.Load("actorqourum.limits.turn = 1"))
            .Message.ShouldContain("did you mean 'actorquorum'?");

    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}
