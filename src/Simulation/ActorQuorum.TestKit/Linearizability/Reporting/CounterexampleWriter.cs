using ActorQuorum.TestKit.Linearizability.Searching;

namespace ActorQuorum.TestKit.Linearizability.Reporting;

/// <summary>
/// Converts a failed linearizability search into the public <see cref="Counterexample"/>. It describes the operations and states with the
/// model, and renumbers the events of the failing prefix consecutively.
/// </summary>
internal static class CounterexampleWriter
{
    public static Counterexample Write<TState, TInput, TOutput>(
        Model<TState, TInput, TOutput> model, object? key, ShortestPrefix<TState, TInput, TOutput> prefix, bool isShortest)
        where TInput : notnull
    {
        var operations = prefix.Timeline.Operations;

        // Call and Return are ranks: positions among the events of the whole history. The index in this array is the new number.
        var ranks = operations.SelectMany(o => o.HasUnknownOutcome ? [o.Call] : new[] { o.Call, o.Return }).Order().ToArray();
        var shown = operations.Select((o, at) => (o.Call, Shown: Show(o, at + 1))).ToDictionary(o => o.Call, o => o.Shown);
        return new()
        {
            Key = key?.ToString(),
            Operations = [.. operations.Select(o => shown[o.Call])],
            Last = ReturnedAt(prefix.LastReturn),
            Unplaced = ReturnedAt(prefix.Result.FurthestReturn),
            FurthestOrders = [.. prefix.Result.FurthestOrders.Select(Replay)],
            IsShortest = isShortest && prefix.IsShortest,
        };

        ShownOperation Show(RankedOperation<TInput, TOutput> o, int number) => new(
            number, o.Operation.Client, model.Describe(o.Operation.Input, o.Outcome), o.Operation.CallTime, o.Operation.ReturnTime,
            Array.BinarySearch(ranks, o.Call), o.HasUnknownOutcome ? null : Array.BinarySearch(ranks, o.Return));

        ShownOperation ReturnedAt(int rank) => shown[operations.First(o => o.Return == rank).Call];

        PartialLinearization Replay(IReadOnlyList<RankedOperation<TInput, TOutput>> order)
        {
            var state = model.Initial;
            var steps = new List<PartialLinearizationStep>(order.Count);
            foreach (var o in order)
            {
                state = model.Step(state, o.Operation.Input, o.Outcome).Next;
                steps.Add(new(shown[o.Call], model.DescribeState(state)));
            }

            return new(model.DescribeState(model.Initial), steps);
        }
    }
}
