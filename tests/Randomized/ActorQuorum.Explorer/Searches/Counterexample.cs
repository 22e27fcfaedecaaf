using System.Collections.Immutable;
using ActorQuorum.Explorer.Model;
using ActorQuorum.Explorer.Steps;

namespace ActorQuorum.Explorer.Searches;

/// <summary>A trace that breaks a guarantee, and the error at its end.</summary>
internal sealed record Counterexample(Trace Trace, Exception Error)
{
    public string Guarantee => Error is ViolationException violation ? violation.Guarantee : Error.GetType().Name;

    /// <summary>Returns a shorter trace that breaks the same guarantee. It removes ever smaller parts (delta debugging).</summary>
    public Counterexample Shrink()
    {
        var best = this;
        for (var previous = int.MaxValue; best.Trace.Steps.Length < previous;)
        {
            previous = best.Trace.Steps.Length;
            best = best.Try(best.Trace with { Steps = MergeRuns(best.Trace.Steps) }) ?? best;
            for (var piece = Math.Max(1, previous / 2); piece > 0; piece /= 2)
                for (var at = best.Trace.Steps.Length - piece; at >= 0; at = Math.Min(at, best.Trace.Steps.Length) - piece)
                    best = best.Try(best.Trace with { Steps = best.Trace.Steps.RemoveRange(at, piece) }) ?? best;
            for (var at = 0; at < best.Trace.Steps.Length; at++)
                if (best.Trace.Steps[at].Kind is StepKind.Run or StepKind.Deliver or StepKind.Batch)
                    best = best.Try(best.Trace with { Steps = best.Trace.Steps.SetItem(at, new(StepKind.Run)) }) ?? best;
            foreach (var tuning in Enum.GetValues<Tuning>())
                best = best.Try(best.Trace with { Shape = best.Trace.Shape with { Tuning = best.Trace.Shape.Tuning & ~tuning } }) ?? best;
        }

        return best;
    }

    public override string ToString() =>
        $"{(Error is ViolationException ? Error.Message : Error)}\n"
        + $"Pass the trace to the explorer's command `replay`, or add this line to TraceReplayTests:\n[InlineData(\"{Trace}\")]";

    private static ImmutableArray<Step> MergeRuns(ImmutableArray<Step> steps)
    {
        var merged = new List<Step>();
        foreach (var step in steps)
        {
            if (step is { Kind: StepKind.Run, A: > 0 } && merged is [.., { Kind: StepKind.Run, A: > 0 } last])
                merged[^1] = last with { A = last.A + step.A };
            else merged.Add(step);
        }

        return [.. merged];
    }

    private Counterexample? Try(Trace trace)
    {
        try
        {
            trace.Replay();
            return null;
        }
        catch (ImpossibleStepException impossible)
        {
            // The step depended on one that was removed.
            return Try(trace with { Steps = trace.Steps.RemoveAt(impossible.Position) });
        }
        catch (Exception error)
        {
            var found = new Counterexample(trace, error);
            return found.Guarantee == Guarantee ? found : null;
        }
    }
}
