using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>The journal's guarantees also depend on Akka. These tests decide which version the packages can accept.</summary>
[Collection(nameof(SharedNode))]
public sealed class AkkaContractTests(SharedNode shared)
{
    [Fact]
    public async Task Commands_are_stored_in_their_order_if_the_handler_is_asynchronous()
    {
        using var host = await StartAsync();
        var ledger = Open(host, "ordered");
        await ledger.Ask<int[]>("list", Eventually.Deadline);

        var stored = Enumerable.Range(1, 12).Select(number => ledger.Ask<int>(number, Eventually.Deadline)).ToList();
        await Task.WhenAll(stored);

        (await ledger.Ask<int[]>("list", Eventually.Deadline)).ShouldBe(Enumerable.Range(1, 12));
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task A_rejected_batch_is_not_reported_as_stored()
    {
        using var host = await StartAsync();
        var ledger = Open(host, "rejected");

        ledger.Tell(new List<string> { "small", new('x', 20 << 20) });

        (await ledger.Ask<int[]>("list", Eventually.Deadline)).ShouldBeEmpty();
        await host.StopAsync().InTime();
    }

    private static IActorRef Open(IHost host, string id) =>
        host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create(() => new Ledger(id)));

    private async Task<IHost> StartAsync()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("contracts", akka => akka
            .AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend)
            .WithQuorum(shared.Node)
            .WithQuorumPersistence(options => options.KeyPrefix = "contracts"));
        var host = builder.Build();
        await host.StartAsync().InTime();
        return host;
    }

    /// <summary>Lists the numbers that it has stored, and the size of each batch that Akka has called complete.</summary>
    private sealed class Ledger : ReceivePersistentActor
    {
        public Ledger(string id)
        {
            PersistenceId = id;
            List<int> numbers = [];
            Command<int>(number => Persist(number, async stored =>
            {
                await Context.System.ActorSelection("/user").ResolveOne(Eventually.Deadline);
                numbers.Add(stored);
                Sender.Tell(stored);
            }));
            Command<List<string>>(batch => PersistAll(batch, _ => { }, () => numbers.Add(batch.Count)));
            Command<string>(_ => Sender.Tell(numbers.ToArray()));
        }

        public override string PersistenceId { get; }
    }
}
