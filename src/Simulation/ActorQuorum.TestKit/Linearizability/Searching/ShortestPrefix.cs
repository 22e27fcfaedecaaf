namespace ActorQuorum.TestKit.Linearizability.Searching;

/// <summary>
/// The shortest prefix of a history that cannot be linearized, and the result of searching that prefix. <c>LastReturn</c> is the rank
/// (position in time order) of the prefix's last event. <c>IsShortest</c> is false if the search of a shorter prefix hit the step limit.
/// </summary>
internal sealed record ShortestPrefix<TState, TInput, TOutput>(
    Timeline<TInput, TOutput> Timeline, SearchResult<TInput, TOutput> Result, int LastReturn, bool IsShortest)
    where TInput : notnull
{
    /// <summary>
    /// Finds the shortest prefix by binary search, which works because every prefix of a linearizable history is linearizable. The
    /// lower bound is the furthest return that the failed search reached. The prefix may be longer than that, because an operation
    /// that is still running at the end of a prefix is allowed to have any outcome.
    /// </summary>
    public static ShortestPrefix<TState, TInput, TOutput> Find(
        Model<TState, TInput, TOutput> model,
        Timeline<TInput, TOutput> history,
        SearchResult<TInput, TOutput> failedSearch,
        long maxSteps,
        CancellationToken cancellationToken)
    {
        var returns = history.Returns;
        var best = new ShortestPrefix<TState, TInput, TOutput>(history, failedSearch, returns[^1], IsShortest: true);
        var low = Array.BinarySearch(returns, failedSearch.FurthestReturn);
        var high = returns.Length - 1;

        // The first probe is the lower bound, which is usually the answer. The first condition keeps the loop going until a prefix has
        // replaced the whole history as the best result, even if the bounds are equal.
        for (var middle = low; best.Timeline == history || low < high; middle = low + ((high - low) / 2))
        {
            var prefix = history.UpTo(returns[middle]);
            var search = new LinearizationSearch<TState, TInput, TOutput>(model, prefix, maxSteps).Run(cancellationToken);
            if (search.Verdict == Verdict.GivenUp) return best with { IsShortest = false };
            if (search.Verdict == Verdict.Linearizable)
            {
                low = middle + 1;
                continue;
            }

            best = new(prefix, search, returns[middle], IsShortest: true);
            low = Math.Max(low, Array.BinarySearch(returns, search.FurthestReturn));
            high = middle;
        }

        return best;
    }
}
