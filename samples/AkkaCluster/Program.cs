// An Akka.Cluster that survives partitions. Run it once for each of n1, n2 and n3:
// dotnet run --project samples/AkkaCluster -- --actorquorum:node:name=n1
using ActorQuorum.AkkaHosting;
using ActorQuorum.Configuration;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Hosting;
using Akka.Logger.Serilog;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Serilog;

var builder = Host.CreateApplicationBuilder(args);
builder.Configuration.AddHoconFile(builder.Configuration["cluster"] ?? "config/cluster.conf");
builder.Services.AddActorQuorum(builder.Configuration);

// The node and the program's own actor system write to the same Serilog log.
Log.Logger = new LoggerConfiguration().WriteTo.Console().CreateLogger();
builder.Logging.ClearProviders().AddSerilog();

// The ports of Akka.Cluster: 8111 for n1, and so on.
var ports = builder.Configuration.GetValue("akka-ports", 8110);
var name = builder.Configuration["actorquorum:node:name"]!;
builder.Services.AddAkka("shop", akka =>
{
    var lease = new QuorumLeaseOptions();
    akka.AddHocon("akka.cluster.split-brain-resolver.stable-after = 5s", HoconAddMode.Prepend)
        .ConfigureLoggers(loggers => loggers.ClearLoggers().AddSerilogLogging().LogLevel = Akka.Event.LogLevel.ErrorLevel)
        .WithQuorum()
        .WithQuorumLease(lease)
        .WithRemoting("127.0.0.1", ports + int.Parse(name[1..]))
        .WithClustering(new ClusterOptions { SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = lease } })
        .WithQuorumClusterFormation()
        .WithQuorumSingleton<Billing>("billing", (_, _, _, token) => Props.Create(() => new Billing(name, token)))
        .WithActors((system, _) => system.ActorOf(Props.Create(() => new Members(name)), "members"));
});
await builder.Build().RunAsync();

/// <summary>
/// Runs on one node at a time. Send the token with every write to an external system, and have that system reject older tokens.
/// </summary>
internal sealed class Billing : ReceiveActor
{
    public Billing(string name, long token) => Console.WriteLine($"billing runs on {name}, token {token}");
}

/// <summary>Prints the number of members whenever it changes.</summary>
internal sealed class Members : ReceiveActor
{
    private readonly HashSet<Address> _members = [];

    public Members(string name)
    {
        Cluster.Get(Context.System).Subscribe(
            Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents,
            typeof(ClusterEvent.MemberUp), typeof(ClusterEvent.MemberRemoved));
        Receive<ClusterEvent.IMemberEvent>(change =>
        {
            _ = change is ClusterEvent.MemberUp ? _members.Add(change.Member.Address) : _members.Remove(change.Member.Address);
            Console.WriteLine($"{name} sees {_members.Count} members");
        });
    }
}
