using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Persistence;

namespace Bank;

/// <summary>
/// An account that pays by debiting itself, and then asks the payee for the credit until the payee confirms it. Both accounts store the
/// transfer's id, so a repeated message has no effect.
/// </summary>
internal sealed class Account : ReceivePersistentActor, IWithTimers
{
    public const string TypeName = "accounts";
    private const long OpeningBalance = 1000;

    private readonly IActorRef _accounts = ClusterSharding.Get(Context.System).ShardRegion(TypeName);
    private readonly Dictionary<string, Decided> _decisions = [];
    private readonly HashSet<(string From, string Id)> _credits = [];
    private long _balance = OpeningBalance;

    public Account(string name)
    {
        PersistenceId = $"account-{name}";
        Recover<Decided>(Apply);
        Recover<Credited>(Apply);
        Recover<Completed>(Apply);

        Command<GetBalance>(_ => Sender.Tell(new AccountBalance(name, _balance)));
        Command<Pay>(pay => OnPay(pay.Transfer));
        Command<Credit>(credit => OnCredit(credit.Transfer));
        Command<Confirm>(confirm => OnConfirm(confirm.TransferId));
        Command<Transfer>(RequestCredit);
    }

    public override string PersistenceId { get; }

    /// <summary>Each unconfirmed transfer has a timer, whose key is the transfer's id.</summary>
    public ITimerScheduler Timers { get; set; } = null!;

    private void OnPay(Transfer transfer)
    {
        if (_decisions.TryGetValue(transfer.Id, out var earlier))
        {
            Sender.Tell(earlier);
            return;
        }

        // The callback runs once a majority of the quorum has the event on disk.
        Persist(new Decided(transfer, IsAccepted: transfer.Amount <= _balance), decided =>
        {
            Apply(decided);
            Sender.Tell(decided);
            if (decided.IsAccepted) RequestCredit(transfer);
        });
    }

    private void RequestCredit(Transfer transfer) => _accounts.Tell(new Credit(transfer.To, transfer));

    private void OnCredit(Transfer transfer)
    {
        if (!_credits.Contains((transfer.From, transfer.Id))) Persist(new Credited(transfer), Apply);

        // This waits for the write above, so the payer never gets a confirmation for a credit that is not stored.
        DeferAsync(new Confirm(transfer.From, transfer.Id), confirm => _accounts.Tell(confirm));
    }

    private void OnConfirm(string transferId)
    {
        if (Timers.IsTimerActive(transferId)) Persist(new Completed(transferId), Apply);
    }

    private void Apply(Decided decided)
    {
        _decisions.Add(decided.Transfer.Id, decided);
        if (!decided.IsAccepted) return;
        _balance -= decided.Transfer.Amount;
        Timers.StartPeriodicTimer(decided.Transfer.Id, decided.Transfer, TimeSpan.FromSeconds(2));
    }

    private void Apply(Credited credited)
    {
        _credits.Add((credited.Transfer.From, credited.Transfer.Id));
        _balance += credited.Transfer.Amount;
    }

    private void Apply(Completed completed) => Timers.Cancel(completed.TransferId);
}
