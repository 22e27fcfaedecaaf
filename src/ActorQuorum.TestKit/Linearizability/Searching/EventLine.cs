namespace ActorQuorum.TestKit.Linearizability.Searching;

/// <summary>
/// The calls and returns of the operations that are not placed yet, in order. It is Wing and Gong's doubly linked list, which removes and
/// restores an operation in constant time. <see cref="End"/> is the sentinel at both ends of the list.
/// </summary>
internal sealed class EventLine
{
    public const int End = 0;

    private readonly int[] _next;
    private readonly int[] _previous;
    private readonly int[] _operation;
    private readonly int[] _rank;
    private readonly int[] _callOf;
    private readonly int[] _returnOf;

    public EventLine(IReadOnlyList<(int Call, int Return)> operations)
    {
        var count = (2 * operations.Count) + 1;
        (_next, _previous, _operation, _rank) = (new int[count], new int[count], new int[count], new int[count]);
        (_callOf, _returnOf) = (new int[operations.Count], new int[operations.Count]);
        var events = operations.SelectMany(
            (o, at) => new[] { (Rank: o.Call, At: at, Of: _callOf), (Rank: o.Return, At: at, Of: _returnOf) });
        var place = 0;
        foreach (var (rank, at, of) in events.OrderBy(e => e.Rank))
        {
            place++;
            (_operation[place], _rank[place], of[at]) = (at, rank, place);
            (_previous[place], _next[place - 1]) = (place - 1, place);
        }

        _previous[End] = place;
    }

    public bool IsEmpty => First == End;

    public int First => _next[End];

    /// <summary>The earliest return event. The search cannot move past it until its operation has been placed.</summary>
    public int FirstReturn
    {
        get
        {
            var at = First;
            while (IsCall(at)) at = _next[at];
            return at;
        }
    }

    public bool IsCall(int at) => _callOf[_operation[at]] == at;

    public int OperationAt(int at) => _operation[at];

    public int RankOf(int at) => _rank[at];

    public int AfterCallOf(int operation) => _next[_callOf[operation]];

    public int After(int at) => _next[at];

    public void Lift(int operation)
    {
        Unlink(_callOf[operation]);
        Unlink(_returnOf[operation]);
    }

    /// <summary>Restores the operation that was removed last.</summary>
    public void PutBack(int operation)
    {
        Relink(_returnOf[operation]);
        Relink(_callOf[operation]);
    }

    private void Unlink(int at) => (_next[_previous[at]], _previous[_next[at]]) = (_next[at], _previous[at]);

    private void Relink(int at) => (_next[_previous[at]], _previous[_next[at]]) = (at, at);
}
