// A journal grows from one cluster to three, while accounts persist and four workers share a projection
// (docs/journal/multiple-clusters.md).
// dotnet run --project samples/GrowingJournal
using ActorQuorum;
using ActorQuorum.AkkaHosting;
using Akka.Actor;
using Akka.Hosting;
using GrowingJournal;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

// In production, each cluster has three machines of its own.
await using var first = await LocalCluster.StartAsync(nodes: 1);
await using var second = await LocalCluster.StartAsync(nodes: 1);
await using var third = await LocalCluster.StartAsync(nodes: 1);
var results = first.Nodes[0].Store;

var builder = Host.CreateApplicationBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Error);
builder.Services.AddAkka("bank", akka => akka
    .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
    .WithQuorum(first.Nodes[0])
    .WithQuorumPersistence()
    .WithJournalClusters(new JournalClusters().Add("second", second.Nodes[0].Store).Add("third", third.Nodes[0].Store))
    .WithQuorumProjection("deposit-sum", ProjectionQuery.ByTag("deposits"), DepositSum.AddAsync, options => options.Workers = 4));
using var host = builder.Build();
await host.StartAsync();
var system = host.Services.GetRequiredService<ActorSystem>();

var accounts = Enumerable.Range(1, 100).Select(number => system.ActorOf(Props.Create(() => new Account($"account-{number}")))).ToList();
var journal = new JournalAdmin(system);
var deposited = 0;
await DepositAsync();
await Task.WhenAll(DepositAsync(), journal.AddClusterAsync("second"));
await Task.WhenAll(DepositAsync(), journal.AddClusterAsync("third"));
await DepositAsync();

foreach (var cluster in await journal.GetClustersAsync()) Console.WriteLine($"{cluster.Name} has {cluster.Slices} slices");
int counted;
while ((counted = await DepositSum.ReadTotalAsync(results)) < deposited) await Task.Delay(100);
Console.WriteLine($"The accounts have stored {deposited}, and the workers have counted {counted}.");
await host.StopAsync();

async Task DepositAsync()
{
    var amounts = await Task.WhenAll(accounts.Select(account => account.Ask<int>(5)));
    deposited += amounts.Sum();
}
