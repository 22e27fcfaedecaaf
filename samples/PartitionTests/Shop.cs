// The application under test: a leader service takes orders from an inbox and books them with a persistent actor.
using ActorQuorum.AkkaHosting;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace PartitionTests;

/// <summary>The service registrations, which both the application's Program.cs and the test call.</summary>
internal static class Shop
{
    public static void AddShop(this IHostApplicationBuilder builder, OrderInbox inbox) => builder.AddQuorumClient("quorum").Services
        .AddSingleton(inbox)
        .AddSingleton(TimeProvider.System)
        .AddAkka("shop", (akka, services) => akka.WithQuorum(services.GetRequiredService<QuorumStore>()).WithQuorumPersistence())
        .AddLeaderHostedService<Bookkeeper>("bookkeeper");
}

/// <summary>A fake message broker with at-least-once delivery: it keeps each order until the order is confirmed.</summary>
internal sealed record OrderInbox(List<int> Orders)
{
    public int[] Booked { get; private set; } = [];

    public void Confirm(int order, int[] booked)
    {
        if (Orders.Remove(order)) Booked = booked;
    }
}

internal sealed class Bookkeeper(ActorSystem system, OrderInbox inbox, TimeProvider time) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var ledger = system.ActorOf(Props.Create<Ledger>());
        try
        {
            while (!stoppingToken.IsCancellationRequested && inbox.Orders is [var order, ..])
            {
                using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(5), time);
                inbox.Confirm(order, await ledger.Ask<int[]>(order, timeout.Token));
            }
        }
        finally
        {
            system.Stop(ledger);
        }
    }
}

internal sealed class Ledger : ReceivePersistentActor
{
    private readonly List<int> _booked = [];

    public Ledger()
    {
        Recover<int>(_booked.Add);
        Command<int>(order =>
        {
            if (!_booked.Contains(order)) Persist(order, _booked.Add);   // a fault can cause an order to be redelivered
            DeferAsync(order, _ => Sender.Tell(_booked.ToArray()));
        });
    }

    public override string PersistenceId => "ledger";
}
