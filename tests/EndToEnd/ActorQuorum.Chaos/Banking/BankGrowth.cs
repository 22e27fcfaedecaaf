namespace ActorQuorum.Chaos.Banking;

/// <summary>Adds the <see cref="JournalNodes"/> to the bank's journal. A fault hits the process that is adding a cluster.</summary>
internal sealed class BankGrowth(BankClient client, Random random)
{
    private const int MaxHeadStartMilliseconds = 600;

    private readonly Queue<string> _missing = new(JournalNodes.Names);
    private Task<string?>? _adding;

    /// <summary>The first two faults interrupt the additions.</summary>
    public static BankFault[] Faults { get; } =
    [
        BankFault.Kill, BankFault.Partition, BankFault.KillAll, BankFault.QuorumPartition, BankFault.Pause, BankFault.QuorumOutage,
    ];

    /// <summary>The slices of each cluster, as text.</summary>
    public string? Slices { get; private set; }

    public int Interruptions { get; private set; }

    /// <summary>Returns while the next cluster is being added, if there is one.</summary>
    public async Task BeginNextAsync(int member)
    {
        if (!_missing.TryPeek(out var name)) return;
        _adding = client.AddClusterAsync(member, name);
        await Task.Delay(random.Next(MaxHeadStartMilliseconds));
    }

    /// <summary>Asks again until the cluster is added. Returns what is still missing, or null.</summary>
    public async Task<string?> FinishAsync()
    {
        if (_adding is null) return null;
        if (await _adding is not { } slices)
        {
            Interruptions++;
            _adding = client.AddClusterAsync(BankProcesses.Members[random.Next(BankProcesses.Members.Count)], _missing.Peek());
            return $"cluster {_missing.Peek()} is not added";
        }

        Slices = slices;
        _adding = null;
        _missing.Dequeue();
        return null;
    }
}
