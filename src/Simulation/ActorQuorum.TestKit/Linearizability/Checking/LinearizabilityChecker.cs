using ActorQuorum.TestKit.Linearizability.Reporting;
using ActorQuorum.TestKit.Linearizability.Searching;

namespace ActorQuorum.TestKit.Linearizability;

/// <summary>
/// Checks whether a concurrent history is linearizable (Herlihy and Wing 1990), like Jepsen's Knossos or Porcupine. The simulator checks
/// every run with it, and tests can pass it their own histories and models.
/// </summary>
public static class LinearizabilityChecker
{
    /// <summary>The default step limit. A search of this size takes a few seconds and at most a few hundred megabytes.</summary>
    public const long DefaultMaxSteps = 10_000_000;

    /// <summary>
    /// Checks a history, one key at a time. The history must contain every operation that returned, and every operation without a response
    /// that may have taken effect. It must omit failed operations that definitely had no effect.
    /// </summary>
    /// <typeparam name="TState">The type of states.</typeparam>
    /// <typeparam name="TInput">The type of requests.</typeparam>
    /// <typeparam name="TOutput">The type of responses.</typeparam>
    /// <param name="model">The sequential specification.</param>
    /// <param name="history">The operations of the clients, in any order.</param>
    /// <param name="maxSteps">The maximum number of model steps in each search.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    /// <returns>The verdict, with a counterexample if there is one.</returns>
    /// <exception cref="OperationCanceledException">The check was cancelled.</exception>
    public static LinearizabilityResult Check<TState, TInput, TOutput>(
        Model<TState, TInput, TOutput> model,
        IReadOnlyList<Operation<TInput, TOutput>> history,
        long maxSteps = DefaultMaxSteps,
        CancellationToken cancellationToken = default)
        where TInput : notnull
    {
        ArgumentNullException.ThrowIfNull(model);
        ArgumentNullException.ThrowIfNull(history);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxSteps);
        long steps = 0;
        string? giveUpMessage = null;
        (object? Key, ShortestPrefix<TState, TInput, TOutput> Prefix)? earliestFailure = null;
        foreach (var (key, part) in Timeline<TInput, TOutput>.Of(history).Split(model.KeyOf))
        {
            // Only the earliest violation is reported, so once one is found, check the remaining keys only up to that point.
            var timeline = earliestFailure is { } known ? part.UpTo(known.Prefix.LastReturn) : part;
            var result = new LinearizationSearch<TState, TInput, TOutput>(model, timeline, maxSteps).Run(cancellationToken);
            steps += result.Steps;
            if (result.Verdict == Verdict.GivenUp) giveUpMessage ??= FormatGiveUpMessage(key, timeline, result.Steps);
            if (result.Verdict == Verdict.NotLinearizable)
                earliestFailure = (key, ShortestPrefix<TState, TInput, TOutput>.Find(model, timeline, result, maxSteps, cancellationToken));
        }

        // A violation in any key decides the verdict. Without one, the history is linearizable unless the search of some key gave up.
        return earliestFailure is { } found
            ? new(Verdict.NotLinearizable, steps, null, CounterexampleWriter.Write(model, found.Key, found.Prefix, giveUpMessage is null))
            : giveUpMessage is not null ? new(Verdict.GivenUp, steps, giveUpMessage, null) : new(Verdict.Linearizable, steps, null, null);
    }

    private static string FormatGiveUpMessage<TInput, TOutput>(object? key, Timeline<TInput, TOutput> timeline, long steps) =>
        $"The check gave up after {steps:N0} steps{(key is null ? "" : $" of key '{key}'")}: {timeline.Operations.Count:N0} operations, " +
        $"{timeline.Operations.Count(o => o.HasUnknownOutcome):N0} of them with an unknown outcome, have too many possible orders. " +
        "Allow more steps (maxSteps), spread the operations over more keys, or check a shorter history.";
}
