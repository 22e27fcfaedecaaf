using Akka.Actor;

namespace ActorQuorum.TestKit.Tests.Samples;

// docs/testing/actors.md shows this code. A docs test checks that both are the same.
public sealed class PaymentSample
{
    private static void PayDuringFaults<TAccount>(ActorSimulation simulation)
        where TAccount : ActorBase
    {
        var ledger = new List<int>();   // the bank's disk: it survives a crash
        var bank = simulation.Start("bank", system => system.ActorOf(Props.Create<TAccount>(ledger), "account"));
        var shop = simulation.Start("shop", system => system.ActorOf(Props.Create<Shop>(bank.Find("/user/account")), "shop"));

        simulation.RunFor(TimeSpan.FromMilliseconds(simulation.Random.Next(50)));
        simulation.Partition(shop);
        simulation.RunFor(TimeSpan.FromSeconds(1));
        bank.Crash();
        simulation.Heal();
        bank.Restart();
        simulation.RunFor(TimeSpan.FromSeconds(1));

        Assert.Equal([1, 2, 3, 4, 5], ledger);
    }

    [Fact]
    public void A_correct_account_books_each_payment_once() => ActorSimulation.TrySeeds(50, PayDuringFaults<Account>);

    [Fact]
    public void A_seed_finds_the_bug_and_replays_it()
    {
        var found = Assert.Throws<SimulationFailedException>(() => ActorSimulation.TrySeeds(50, PayDuringFaults<BuggyAccount>));
        var replayed = Assert.Throws<SimulationFailedException>(() => ActorSimulation.Replay(14, PayDuringFaults<BuggyAccount>));
        Assert.Equal(found.Message, replayed.Message);
    }
}

public sealed record Pay(int Number);

public sealed record Receipt(int Number);

public sealed class BuggyAccount : ReceiveActor
{
    private readonly HashSet<int> _booked = [];   // the bug: a crash loses this set

    public BuggyAccount(List<int> ledger) => Receive<Pay>(pay =>
    {
        if (_booked.Add(pay.Number)) ledger.Add(pay.Number);
        Sender.Tell(new Receipt(pay.Number));
    });
}

public sealed class Account : ReceiveActor
{
    public Account(List<int> ledger) => Receive<Pay>(pay =>
    {
        if (!ledger.Contains(pay.Number)) ledger.Add(pay.Number);
        Sender.Tell(new Receipt(pay.Number));
    });
}

public sealed class Shop : ReceiveActor, IWithTimers
{
    private int _number = 1;

    public Shop(IActorRef account)
    {
        Receive<string>(_ => account.Tell(new Pay(_number)));
        Receive<Receipt>(receipt =>
        {
            if (receipt.Number == _number && ++_number > 5) Timers.CancelAll();
        });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer("pay", "pay", TimeSpan.Zero, TimeSpan.FromMilliseconds(10));
}
