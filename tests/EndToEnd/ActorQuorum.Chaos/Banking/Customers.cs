namespace ActorQuorum.Chaos.Banking;

/// <summary>Sends random transfers to random processes, and repeats each one with the same id until it has an answer.</summary>
internal sealed class Customers(BankClient client, Ledger ledger)
{
    /// <summary>Such an account pays once, and gets no further request. After a crash, only sharding's memory can restart it.</summary>
    public const string GuestPrefix = "guest-";

    private const int CustomerCount = 12;
    private const int AccountCount = 10;
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(300);

    private volatile bool _isStopping;
    private int _unanswered;
    private int _repeated;

    /// <summary>The number of requests without a definite answer.</summary>
    public int Unanswered => Volatile.Read(ref _unanswered);

    /// <summary>The number of transfers that were sent again although they had an answer.</summary>
    public int Repeated => Volatile.Read(ref _repeated);

    /// <summary>Returns one task for each customer. After <see cref="Stop"/>, it ends when its last transfer has an answer.</summary>
    public Task[] Start(Random random) => [.. Enumerable.Range(0, CustomerCount).Select(number => RunAsync(number, new(random.Next())))];

    /// <summary>Sends many transfers at once, and returns one task for each.</summary>
    public Task[] StartBurst(string name, int count, Random random) => [.. Enumerable.Range(0, count).Select(number =>
        SendAsync(CreateTransfer($"{name}-{number}", isGuest: number % 4 == 0, random), new(random.Next())))];

    public void Stop() => _isStopping = true;

    private static Transfer CreateTransfer(string id, bool isGuest, Random random) =>
        new(id, isGuest ? GuestPrefix + id : $"a{random.Next(AccountCount)}", $"a{random.Next(AccountCount)}", random.Next(1, 500));

    private async Task RunAsync(int customer, Random random)
    {
        List<Transfer> regular = [];
        for (var number = 0; !_isStopping; number++)
        {
            var isGuest = random.Next(10) == 0;
            var transfer = CreateTransfer($"{customer}-{number}", isGuest, random);
            await SendAsync(transfer, random);
            if (!isGuest) regular.Add(transfer);

            // An old transfer must still be known after its account has moved.
            if (regular.Count > 0 && random.Next(4) == 0)
            {
                Interlocked.Increment(ref _repeated);
                await SendAsync(regular[random.Next(regular.Count)], random);
            }
        }
    }

    private async Task SendAsync(Transfer transfer, Random random)
    {
        while (true)
        {
            await Task.Delay(s_pause);
            if (await client.TransferAsync(BankProcesses.Members[random.Next(BankProcesses.Members.Count)], transfer) is { } isAccepted)
            {
                ledger.Add(transfer, isAccepted);
                return;
            }

            Interlocked.Increment(ref _unanswered);
        }
    }
}
