using Akka.Actor;

namespace ActorQuorum.TestKit.Tests.Samples;

/// <summary>
/// The sample from docs/guides/test-your-actors.md: a shop pays into a remote account and retries until it gets a receipt.
/// </summary>
public sealed class PaymentSample
{
    private static void PayDuringPartition<TAccount>(ActorSimulation simulation)
        where TAccount : ActorBase, new()
    {
        var bank = simulation.Start("bank", system => system.ActorOf<TAccount>("account"));
        var account = bank.Find("/user/account");
        var shop = simulation.Start("shop", system => system.ActorOf(Props.Create<Payer>(account), "payer"));

        simulation.RunFor(TimeSpan.FromMilliseconds(simulation.Random.Next(20)));
        simulation.Partition(shop);
        simulation.RunFor(TimeSpan.FromSeconds(1));
        simulation.Heal();
        simulation.RunFor(TimeSpan.FromSeconds(10));

        simulation.Ask<int>(account, "balance").ShouldBe(Payer.Payments);
    }

    [Fact]
    public void An_account_that_deduplicates_payments_is_correct_with_every_seed() =>
        ActorSimulation.TrySeeds(50, PayDuringPartition<CarefulAccount>);

    [Fact]
    public void A_retry_that_is_booked_twice_is_found_and_replayed_from_its_seed()
    {
        var found = Should.Throw<SimulationFailedException>(() => ActorSimulation.TrySeeds(50, PayDuringPartition<Account>));
        var again = Should.Throw<SimulationFailedException>(() => ActorSimulation.Replay(found.Seed, PayDuringPartition<Account>));
        again.Message.ShouldBe(found.Message);
    }

    public sealed record Pay(int Number);

    public sealed record Receipt(int Number);

    /// <summary>The bug: if the receipt is lost, the retry is booked a second time.</summary>
    public sealed class Account : ReceiveActor
    {
        private int _balance;

        public Account()
        {
            Receive<Pay>(pay =>
            {
                _balance++;
                Sender.Tell(new Receipt(pay.Number));
            });
            Receive<string>(_ => Sender.Tell(_balance));
        }
    }

    public sealed class CarefulAccount : ReceiveActor
    {
        private readonly HashSet<int> _booked = [];

        public CarefulAccount()
        {
            Receive<Pay>(pay =>
            {
                _booked.Add(pay.Number);
                Sender.Tell(new Receipt(pay.Number));
            });
            Receive<string>(_ => Sender.Tell(_booked.Count));
        }
    }

    public sealed class Payer : ReceiveActor, IWithTimers
    {
        public const int Payments = 10;
        private int _number = 1;

        public Payer(IActorRef account)
        {
            Receive<Pay>(_ => account.Tell(new Pay(_number)));
            Receive<Receipt>(receipt => receipt.Number == _number, _ =>
            {
                if (++_number > Payments) Timers.CancelAll();
                else account.Tell(new Pay(_number));
            });
            Receive<Receipt>(_ => { });
        }

        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PreStart() =>
            Timers.StartPeriodicTimer("retry", new Pay(0), TimeSpan.Zero, TimeSpan.FromMilliseconds(100));
    }
}
