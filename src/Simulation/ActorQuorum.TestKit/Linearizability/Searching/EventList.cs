namespace ActorQuorum.TestKit.Linearizability.Searching;

/// <summary>
/// The calls and returns that the linearizability search has not placed yet, in time order. This is Wing and Gong's doubly linked list,
/// stored in arrays, which removes and restores an operation in constant time. <see cref="End"/> is the sentinel at both ends.
/// </summary>
internal sealed class EventList
{
    public const int End = 0;

    private readonly int[] _next;
    private readonly int[] _previous;
    private readonly int[] _operation;
    private readonly int[] _rank;
    private readonly int[] _callPositions;
    private readonly int[] _returnPositions;

    public EventList(IReadOnlyList<(int Call, int Return)> operations)
    {
        var count = (2 * operations.Count) + 1;
        _next = new int[count];
        _previous = new int[count];
        _operation = new int[count];
        _rank = new int[count];
        _callPositions = new int[operations.Count];
        _returnPositions = new int[operations.Count];
        var events = operations.SelectMany(
            (o, at) => new[] { (Rank: o.Call, At: at, Of: _callPositions), (Rank: o.Return, At: at, Of: _returnPositions) });
        var position = 0;
        foreach (var (rank, at, of) in events.OrderBy(e => e.Rank))
        {
            position++;
            _operation[position] = at;
            _rank[position] = rank;
            of[at] = position;
            _previous[position] = position - 1;
            _next[position - 1] = position;
        }

        _previous[End] = position;
    }

    public bool IsEmpty => First == End;

    public int First => _next[End];

    /// <summary>The earliest return event. The search must linearize this event's operation before it can move on.</summary>
    public int FirstReturn
    {
        get
        {
            var at = First;
            while (IsCall(at)) at = _next[at];
            return at;
        }
    }

    public bool IsCall(int at) => _callPositions[_operation[at]] == at;

    public int OperationAt(int at) => _operation[at];

    public int GetRank(int at) => _rank[at];

    public int AfterCallOf(int operation) => _next[_callPositions[operation]];

    public int After(int at) => _next[at];

    public void Remove(int operation)
    {
        Unlink(_callPositions[operation]);
        Unlink(_returnPositions[operation]);
    }

    /// <summary>Restores the operation that was removed last.</summary>
    public void Restore(int operation)
    {
        Relink(_returnPositions[operation]);
        Relink(_callPositions[operation]);
    }

    private void Unlink(int at)
    {
        _next[_previous[at]] = _next[at];
        _previous[_next[at]] = _previous[at];
    }

    private void Relink(int at)
    {
        _next[_previous[at]] = at;
        _previous[_next[at]] = at;
    }
}
