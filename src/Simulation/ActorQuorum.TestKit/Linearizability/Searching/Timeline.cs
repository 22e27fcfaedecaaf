namespace ActorQuorum.TestKit.Linearizability.Searching;

/// <summary>
/// A history, or a part of one, prepared for the linearizability search: its operations in call order, with each timestamp replaced by its
/// <i>rank</i> (its position among all calls and returns).
/// </summary>
internal sealed class Timeline<TInput, TOutput>(IReadOnlyList<RankedOperation<TInput, TOutput>> operations)
{
    public IReadOnlyList<RankedOperation<TInput, TOutput>> Operations => operations;

    /// <summary>The ranks of all returns, in ascending order.</summary>
    public int[] Returns => [.. operations.Where(o => !o.HasUnknownOutcome).Select(o => o.Return).Order()];

    /// <summary>
    /// Ranks the events of a history by time. If times are equal, calls come before returns. The operations then count as
    /// overlapping, because their real order is unknown.
    /// </summary>
    public static Timeline<TInput, TOutput> Of(IReadOnlyList<Operation<TInput, TOutput>> history)
    {
        var calls = history.Select((o, at) => (Time: o.CallTime, IsReturn: false, At: at));
        var returns = history.Select((o, at) => (o.ReturnTime, At: at)).Where(o => o.ReturnTime is not null)
            .Select(o => (Time: o.ReturnTime!.Value, IsReturn: true, o.At));
        var ranks = new (int Call, int Return)[history.Count];
        Array.Fill(ranks, (0, RankedOperation<TInput, TOutput>.Never));
        var rank = 0;
        foreach (var (_, isReturn, at) in calls.Concat(returns).Order())
        {
            if (isReturn) ranks[at].Return = rank++;
            else ranks[at].Call = rank++;
        }

        var placed = history.Select((o, at) => new RankedOperation<TInput, TOutput>(o, ranks[at].Call, ranks[at].Return));
        return new([.. placed.OrderBy(o => o.Call)]);
    }

    /// <summary>Returns the history up to an event. Operations that are still running have an unknown outcome.</summary>
    public Timeline<TInput, TOutput> UpTo(int rank) => new(
    [
        .. from o in operations
           where o.Call <= rank
           select o.Return <= rank ? o : o with { Return = RankedOperation<TInput, TOutput>.Never },
    ]);

    /// <summary>Returns the parts that can be checked separately, in the order of their first calls.</summary>
    public IEnumerable<(object? Key, Timeline<TInput, TOutput> Part)> Split(Func<TInput, object?> keyOf) =>
        operations.GroupBy(o => keyOf(o.Operation.Input)).Select(part => (part.Key, new Timeline<TInput, TOutput>([.. part])));
}
