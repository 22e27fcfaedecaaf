namespace ActorQuorum.Chaos.Banking;

internal sealed record Transfer(string Id, string From, string To, long Amount);

/// <summary>The bank's answers, and the balances that follow from them.</summary>
internal sealed class Ledger
{
    public const long OpeningBalance = 1000;

    private readonly Lock _gate = new();
    private readonly Dictionary<Transfer, bool> _answers = [];

    public int Count(bool isAccepted)
    {
        lock (_gate) return _answers.Values.Count(answer => answer == isAccepted);
    }

    /// <exception cref="InvalidDataException">The bank gave a different answer before.</exception>
    public void Add(Transfer transfer, bool isAccepted)
    {
        lock (_gate)
        {
            if (!_answers.TryAdd(transfer, isAccepted) && _answers[transfer] != isAccepted)
                throw new InvalidDataException($"the bank both accepted and refused {transfer}");
        }
    }

    /// <summary>Returns the balance of every account that a transfer names, if each accepted transfer happened exactly once.</summary>
    public Dictionary<string, long> GetBalances()
    {
        Dictionary<string, long> balances = [];
        lock (_gate)
        {
            foreach (var (transfer, isAccepted) in _answers)
            {
                var amount = isAccepted ? transfer.Amount : 0;
                balances[transfer.From] = balances.GetValueOrDefault(transfer.From, OpeningBalance) - amount;
                balances[transfer.To] = balances.GetValueOrDefault(transfer.To, OpeningBalance) + amount;
            }
        }

        return balances;
    }
}
