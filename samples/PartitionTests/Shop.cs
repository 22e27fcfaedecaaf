using ActorQuorum.AkkaHosting;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace PartitionTests;

/// <summary>The registrations that Program.cs and the test share.</summary>
internal static class Shop
{
    public static void AddShop(this IHostApplicationBuilder builder, OrderInbox inbox) => builder.AddQuorumClient("quorum").Services
        .AddSingleton(inbox)
        .AddSingleton(TimeProvider.System)
        .AddAkka("shop", (akka, services) => akka.WithQuorum(services.GetRequiredService<QuorumStore>()).WithQuorumPersistence())
        .AddLeaderHostedService<Bookkeeper>();
}

/// <summary>Stands for a message broker, which delivers an order until it is confirmed.</summary>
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
            if (!_booked.Contains(order)) Persist(order, _booked.Add);   // an order can come again after a fault
            DeferAsync(order, _ => Sender.Tell(_booked.ToArray()));
        });
    }

    public override string PersistenceId => "ledger";
}
