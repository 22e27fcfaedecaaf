namespace ActorQuorum.TestKit.Linearizability.Searching;

/// <summary>
/// Collects the partial linearizations that got furthest in a failed linearizability search, so that the report can show them. Progress is
/// measured by the <i>rank</i> (position in time order) of the return event at which the search got stuck.
/// </summary>
internal sealed class DeadEnds<TState>(IEqualityComparer<TState> states)
{
    public const int MaxOrders = 8;

    private readonly List<(TState State, int[] Order)> _found = [];

    public int MaxRank { get; private set; } = -1;

    public IEnumerable<int[]> Orders => _found.Select(f => f.Order).OrderBy(order => order.Length);

    /// <summary>Records that the search got stuck at the return event with this rank.</summary>
    public void Add(int rank, TState state, IEnumerable<int> latestFirst)
    {
        if (rank < MaxRank) return;
        if (rank > MaxRank) _found.Clear();
        MaxRank = rank;
        if (_found.Count == MaxOrders || _found.Exists(f => states.Equals(f.State, state))) return;
        _found.Add((state, [.. latestFirst.Reverse()]));
    }
}
