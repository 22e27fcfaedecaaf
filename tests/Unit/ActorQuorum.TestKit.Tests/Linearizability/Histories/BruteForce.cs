using ActorQuorum.TestKit.Linearizability;

namespace ActorQuorum.TestKit.Tests.Linearizability.Histories;

/// <summary>
/// Tries every order of the answered operations plus any subset of the unanswered ones. Feasible only for tiny histories.
/// </summary>
internal static class BruteForce
{
    public static bool IsLinearizable<TState, TInput, TOutput>(
        Model<TState, TInput, TOutput> model, IReadOnlyList<Operation<TInput, TOutput>> history)
        where TInput : notnull
    {
        return CanComplete(model.Initial, [.. history]);

        bool CanComplete(TState state, List<Operation<TInput, TOutput>> remaining)
        {
            if (remaining.TrueForAll(o => o.ReturnTime is null)) return true;
            foreach (var next in remaining)
            {
                if (remaining.Exists(o => o.ReturnTime < next.CallTime)) continue;
                var (isLegal, after) = model.Step(state, next.Input, next.Outcome);
                if (isLegal && CanComplete(after, [.. remaining.Where(o => !ReferenceEquals(o, next))])) return true;
            }

            return false;
        }
    }

    /// <summary>Returns the end time of the shortest prefix that cannot be linearized, or null if the history is linearizable.</summary>
    public static long? ShortestPrefix<TState, TInput, TOutput>(
        Model<TState, TInput, TOutput> model, IReadOnlyList<Operation<TInput, TOutput>> history)
        where TInput : notnull =>
        history.Where(o => o.ReturnTime is not null).Select(o => o.ReturnTime!.Value).Distinct().Order()
            .Cast<long?>().FirstOrDefault(end => !IsLinearizable(model, UpTo(history, end!.Value)));

    private static List<Operation<TInput, TOutput>> UpTo<TInput, TOutput>(IReadOnlyList<Operation<TInput, TOutput>> history, long end) =>
        [.. history.Where(o => o.CallTime <= end).Select(o => o.ReturnTime <= end ? o : new(o.Client, o.Input, o.CallTime))];
}
