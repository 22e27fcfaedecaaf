// A worker that runs only on the leader. Run this program once for each of n1, n2 and n3:
// dotnet run --project samples/LeaderOnlyWorker -- --actorquorum:node:name=n1
using ActorQuorum;
using ActorQuorum.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

var builder = Host.CreateApplicationBuilder(args);
builder.Configuration.AddHoconFile(builder.Configuration["cluster"] ?? "config/cluster.conf");
builder.Services.AddActorQuorum(builder.Configuration);
builder.Services.AddLeaderHostedService<OrderCounter>();
await builder.Build().RunAsync();

internal sealed class OrderCounter(QuorumNode node, LeaderTerm term) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            // If another worker has written the key since it was read, this worker writes nothing.
            var last = await node.Store.GetAsync("shop/orders", cancellationToken: stoppingToken);
            var orders = int.Parse(last?.Value.ToString() ?? "0") + 1;
            if ((await node.Store.CompareAndSetAsync("shop/orders", last?.ModRevision ?? 0, $"{orders}", stoppingToken)).IsCommitted)
                Console.WriteLine($"order {orders}, counted by {node.Status.Self.Name} in term {term.Number}");
        }
    }
}
