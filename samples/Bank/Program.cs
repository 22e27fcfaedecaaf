// A bank with sharded, persistent accounts on three processes. It needs no database and no seed nodes (docs/journal/bank.md).
// dotnet run --project samples/Bank
using ActorQuorum.AkkaHosting;
using ActorQuorum.Configuration;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Bank;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

if (args.Length == 0)
{
    await Launcher.RunAsync();
    return;
}

// Akka's defaults would take about a minute to replace a process. Shards can move at once, because they hold leases.
const string QuickFailover = """
    akka.cluster {
      split-brain-resolver { stable-after = 3s, down-all-when-unstable = 15s }
      down-removal-margin = 100ms
      sharding { retry-interval = 500ms, coordinator-failure-backoff = 1s, shard-failure-backoff = 1s, entity-restart-backoff = 1s }
    }
    """;

var builder = WebApplication.CreateSlimBuilder(args);
builder.Configuration.AddHoconFile(builder.Configuration["cluster"] ?? Path.Combine(AppContext.BaseDirectory, "bank.conf"));
builder.Logging.SetMinimumLevel(LogLevel.Error).AddConfiguration(builder.Configuration.GetSection("Logging"));

builder.Services.AddActorQuorum(builder.Configuration);
builder.Services.AddAkka("bank", akka =>
{
    var lease = new QuorumLeaseOptions();
    akka.AddHocon(QuickFailover, HoconAddMode.Prepend)
        .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
        .WithRemoting(builder.Configuration["akka-host"] ?? "127.0.0.1", builder.Configuration.GetValue("akka-port", 0))
        .WithClustering(new ClusterOptions { SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = lease } })
        .WithQuorum()
        .WithQuorumPersistence()
        .WithQuorumClusterFormation(options => options.TimeToLive = TimeSpan.FromSeconds(15))
        .WithQuorumLease(lease)
        .WithShardRegion<Account>(
            Account.TypeName,
            name => Props.Create(() => new Account(name)),
            HashCodeMessageExtractor.Create(maxNumberOfShards: 12, message => (message as IAccountMessage)?.Account),
            new ShardOptions
            {
                StateStoreMode = StateStoreMode.DData,
                RememberEntities = true,
                RememberEntitiesStore = RememberEntitiesStore.Eventsourced,
                LeaseImplementation = lease,
                LeaseRetryInterval = TimeSpan.FromSeconds(1),
            });
});

var app = builder.Build();
app.MapBank();
await app.RunAsync();
