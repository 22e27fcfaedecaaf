using ActorQuorum.AkkaHosting;
using ActorQuorum.Chaos.Histories;
using ActorQuorum.Configuration;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Chaos.Member;

/// <summary>One member of the Akka.Cluster. It follows docs/dotnet/akka-cluster.md, and uses only the public API.</summary>
internal static class MemberProgram
{
    public const int AkkaPort = 8111;

    // The resolver keeps its default release-after of 40 s. It would down all members before the lease decides, if its limit for an
    // unstable cluster shrank with stable-after. The slower tick saves processor time.
    private const string Settings = """
        akka.scheduler.tick-duration = 100ms
        akka.log-dead-letters = off
        akka.cluster {
          seed-node-timeout = 1s
          split-brain-resolver { stable-after = 5s, down-all-when-unstable = 15s }
          sharding.distributed-data.durable.keys = []
        }
        """;

    // The heartbeat pause stays long, because a busy machine delays heartbeats.
    private const string FastSettings = """
        akka.cluster {
          gossip-interval = 200ms
          leader-actions-interval = 200ms
          unreachable-nodes-reaper-interval = 200ms
          failure-detector.heartbeat-interval = 300ms
          split-brain-resolver { stable-after = 2s, down-all-when-unstable = off, lease-majority.release-after = 2s }
          sharding { coordinator-failure-backoff = 500ms, retry-interval = 500ms, shard-failure-backoff = 1s }
        }
        """;

    private static readonly TimeSpan s_leaseRetry = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_entityWakeUp = TimeSpan.FromSeconds(2);

    public static async Task RunAsync(string[] args)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new() { Args = args });
        var settings = builder.Configuration;
        settings.AddHoconFile(settings["cluster"]!);
        builder.Logging.AddSimpleConsole(console => (console.SingleLine, console.TimestampFormat) = (true, "HH:mm:ss.fff "));
        builder.Services.AddActorQuorum(settings);

        using var journal = new Journal(settings["journal"]!);
        builder.Services.AddAkka("shop", akka =>
        {
            var lease = new QuorumLeaseOptions();
            akka.AddHocon(settings.GetValue<bool>("fast") ? $"{Settings}\n{FastSettings}" : Settings, HoconAddMode.Prepend)
                .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
                .WithQuorum()
                .WithQuorumLease(lease)
                .WithRemoting(settings["host"], AkkaPort)
                .WithClustering(new ClusterOptions
                {
                    SeedNodes = [.. settings["seeds"]!.Split(',').Select(host => $"akka.tcp://shop@{host}:{AkkaPort}")],
                    SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = lease },
                })
                .WithActors((system, _) => system.ActorOf(Props.Create(() => new ViewRecorder(journal)), "views"));
            AddWorkers(akka, lease, journal);
        });
        await builder.Build().RunAsync();
    }

    private static void AddWorkers(AkkaConfigurationBuilder akka, QuorumLeaseOptions lease, Journal journal) => akka
        .WithQuorumSingleton<QuorumLease>(
            Jobs.QuorumSingleton, (_, _, _, token) => Props.Create(() => new Worker(journal, Jobs.QuorumSingleton, token)))
        .WithSingleton<Worker>(
            Jobs.ClusterSingleton,
            Props.Create(() => new Worker(journal, Jobs.ClusterSingleton, 0)),
            new ClusterSingletonOptions { LeaseImplementation = lease, LeaseRetryInterval = s_leaseRetry },
            createProxyToo: false)
        .WithShardRegion<ShardRegion>(
            "entities",
            id => Props.Create(() => new Worker(journal, id, 0)),
            HashCodeMessageExtractor.Create(100, message => message as string),
            new ShardOptions { LeaseImplementation = lease, LeaseRetryInterval = s_leaseRetry, StateStoreMode = StateStoreMode.DData })
        .WithActors((system, registry) =>
        {
            // Sharding starts an entity only when it gets a message.
            var region = registry.Get<ShardRegion>();
            foreach (var id in Jobs.Entities)
                system.Scheduler.ScheduleTellRepeatedly(s_entityWakeUp, s_entityWakeUp, region, id, ActorRefs.NoSender);
        });
}
