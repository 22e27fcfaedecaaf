namespace ActorQuorum.TestKit.Linearizability.Searching;

/// <summary>
/// The core of the linearizability checker: a depth-first backtracking search for a legal sequential order of a history (Wing and Gong
/// 1993, with the memoization of Lowe 2017).
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>An operation can be placed next if no other unplaced operation returned before its call, and the model accepts its result.</item>
/// <item>Read-only operations are placed as soon as they are legal. Operations with an unknown outcome are tried last, and need not be
/// placed at all.</item>
/// <item>The search backtracks when nothing can be placed, or when it has already visited the same configuration (set of placed operations
/// and model state).</item>
/// <item>The history is linearizable once every completed operation is placed.</item>
/// </list>
/// docs/internals/simulator.md proves that the pruning is sound.
/// </remarks>
internal sealed class LinearizationSearch<TState, TInput, TOutput>
    where TInput : notnull
{
    private readonly Model<TState, TInput, TOutput> _model;
    private readonly long _maxSteps;

    /// <summary>
    /// The completed operations, followed by those with an unknown outcome. An event's rank is its position in time order.
    /// </summary>
    private readonly RankedOperation<TInput, TOutput>[] _operations;
    private readonly int _completedCount;
    private readonly bool[] _readOnly;
    private readonly int[] _twin;
    private readonly EventList _events;
    private readonly OperationSet _placed;
    private readonly ConfigurationCache<TState> _visited;
    private readonly Stack<(int Operation, TState Before)> _order = new();
    private readonly DeadEnds<TState> _deadEnds;
    private TState _state;

    /// <summary>The position in the event list from which to look for the next completed operation to place.</summary>
    private int _event;

    /// <summary>The next operation with an unknown outcome to try, counted from the first such operation.</summary>
    private int _nextUnknown;
    private long _steps;

    public LinearizationSearch(Model<TState, TInput, TOutput> model, Timeline<TInput, TOutput> timeline, long maxSteps)
    {
        _model = model;
        _maxSteps = maxSteps;
        _state = model.Initial;
        _operations = [.. timeline.Operations.Where(o => !o.HasUnknownOutcome), .. timeline.Operations.Where(o => o.HasUnknownOutcome)];
        _completedCount = _operations.Count(o => !o.HasUnknownOutcome);
        _readOnly = [.. _operations.Select(o => !o.HasUnknownOutcome && model.IsReadOnly(o.Operation.Input, o.Outcome))];
        _twin = FindTwins(_operations, _completedCount);
        _events = new([.. _operations.Take(_completedCount).Select(o => (o.Call, o.Return))]);
        _placed = new(_completedCount, _operations.Length - _completedCount);
        _visited = new(model.StateComparer);
        _deadEnds = new(model.StateComparer);
    }

    public SearchResult<TInput, TOutput> Run(CancellationToken cancellationToken = default)
    {
        PlaceReads();
        _visited.Add(_placed, _state);
        _event = _events.First;
        while (!_events.IsEmpty)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (_steps >= _maxSteps) return CreateResult(Verdict.GivenUp);
            if (PlaceNext()) continue;
            _deadEnds.Add(_events.GetRank(_event), _state, _order.Select(o => o.Operation));
            if (!Backtrack()) return CreateResult(Verdict.NotLinearizable);
        }

        return CreateResult(Verdict.Linearizable);
    }

    /// <summary>
    /// For each operation with an unknown outcome, finds its <i>twin</i>: the previous operation with an unknown outcome and the same
    /// input, or -1. Twins are interchangeable, so they are placed only in call order.
    /// </summary>
    private static int[] FindTwins(RankedOperation<TInput, TOutput>[] operations, int completed)
    {
        var latest = new Dictionary<TInput, int>();
        var twins = new int[operations.Length];
        for (var at = completed; at < operations.Length; at++)
        {
            twins[at] = latest.GetValueOrDefault(operations[at].Operation.Input, -1);
            latest[operations[at].Operation.Input] = at;
        }

        return twins;
    }

    /// <summary>Places the next candidate that leads to a new configuration. Continues after the last candidate that was tried.</summary>
    private bool PlaceNext()
    {
        while (_events.IsCall(_event))
        {
            var candidate = _events.OperationAt(_event);
            _event = _events.After(_event);
            if (!_readOnly[candidate] && TryPlace(candidate)) return true;
        }

        while (_nextUnknown < _operations.Length - _completedCount
            && _operations[_completedCount + _nextUnknown].Call < _events.GetRank(_event))
            if (TryPlace(_completedCount + _nextUnknown++)) return true;
        return false;
    }

    private bool TryPlace(int operation)
    {
        if (operation >= _completedCount && !IsNextOfTwins(operation)) return false;
        var (isLegal, next) = StepFrom(_state, operation);
        if (!isLegal || IsRedundant(operation, next)) return false;
        Place(operation, next);
        PlaceReads();
        _event = _events.First;
        _nextUnknown = 0;

        // Add returns false if this configuration was visited before. Backtrack then undoes the placement and returns true, so this method
        // returns false.
        return _visited.Add(_placed, _state) || !Backtrack();
    }

    /// <summary>
    /// Places read-only operations as soon as they are legal. They never block other operations, so no other position is tried.
    /// </summary>
    private void PlaceReads()
    {
        var before = EventList.End;
        for (var at = _events.First; at != EventList.End && _events.IsCall(at); at = _events.After(before))
        {
            var operation = _events.OperationAt(at);
            if (_readOnly[operation] && StepFrom(_state, operation).IsLegal) Place(operation, _state);
            else before = at;
        }
    }

    private void Place(int operation, TState next)
    {
        _order.Push((operation, _state));
        _state = next;
        if (operation >= _completedCount)
        {
            _placed.ToggleUnknown(operation - _completedCount);
            return;
        }

        _placed.Add(operation);
        _events.Remove(operation);
    }

    /// <summary>
    /// Undoes the last choice and the reads placed after it, and moves to the next candidate. Returns false if no choice is left.
    /// </summary>
    private bool Backtrack()
    {
        while (_order.TryPop(out var last))
        {
            (var operation, _state) = last;
            if (operation >= _completedCount)
            {
                _placed.ToggleUnknown(operation - _completedCount);
                _event = _events.FirstReturn;
                _nextUnknown = operation - _completedCount + 1;
                return true;
            }

            _placed.Remove(operation);
            _events.Restore(operation);
            _event = _events.AfterCallOf(operation);
            _nextUnknown = 0;
            if (!_readOnly[operation]) return true;
        }

        return false;
    }

    /// <summary>
    /// Whether an operation with an unknown outcome is still unplaced, and its earlier twin, if it has one, is already placed.
    /// </summary>
    private bool IsNextOfTwins(int operation) =>
        !_placed.HasUnknown(operation - _completedCount)
            && (_twin[operation] < 0 || _placed.HasUnknown(_twin[operation] - _completedCount));

    /// <summary>
    /// Whether this placement can be pruned. That is the case if the operation has an unknown outcome and leaves the state unchanged. It is
    /// also the case if the previously placed operation has an unknown outcome, and this operation reaches the same state without it.
    /// </summary>
    private bool IsRedundant(int operation, TState next)
    {
        if (operation >= _completedCount && _model.StateComparer.Equals(next, _state)) return true;
        if (!_order.TryPeek(out var last) || last.Operation < _completedCount) return false;
        var (isLegal, without) = StepFrom(last.Before, operation);
        return isLegal && _model.StateComparer.Equals(without, next);
    }

    private (bool IsLegal, TState Next) StepFrom(TState state, int operation)
    {
        _steps++;
        return _model.Step(state, _operations[operation].Operation.Input, _operations[operation].Outcome);
    }

    private SearchResult<TInput, TOutput> CreateResult(Verdict verdict) => new(
        verdict, _steps, [.. ToOperations(_order.Select(o => o.Operation).Reverse())], _deadEnds.MaxRank,
        [.. _deadEnds.Orders.Select(order => ToOperations(order).ToArray())]);

    private IEnumerable<RankedOperation<TInput, TOutput>> ToOperations(IEnumerable<int> order) => order.Select(at => _operations[at]);
}

/// <summary>The result of a search.</summary>
/// <param name="Verdict">The verdict.</param>
/// <param name="Steps">The number of steps of the model.</param>
/// <param name="Order">The order that was found, or the last one tried.</param>
/// <param name="FurthestReturn">The rank of the latest return that the search got stuck at; -1 if there was none.</param>
/// <param name="FurthestOrders">Some partial linearizations that reached that return, each with a different state.</param>
internal sealed record SearchResult<TInput, TOutput>(
    Verdict Verdict,
    long Steps,
    IReadOnlyList<RankedOperation<TInput, TOutput>> Order,
    int FurthestReturn,
    IReadOnlyList<IReadOnlyList<RankedOperation<TInput, TOutput>>> FurthestOrders);
