using System.Collections.Immutable;
using System.Globalization;
using ActorQuorum.Explorer.Liveness;
using ActorQuorum.Explorer.Model;
using ActorQuorum.Explorer.Steps;

namespace ActorQuorum.Explorer.Searches;

/// <summary>
/// A run from empty disks to one state. Its text is the numbers of initial voters and spare nodes, any tuning, and the steps:
/// <c>3+1 SmallAppends: wait 9; cut 1; timeout 2; run</c>.
/// </summary>
internal sealed record Trace(Shape Shape, ImmutableArray<Step> Steps)
{
    public static Trace Parse(string text)
    {
        var parts = text.Split(':');
        var shape = parts[0].Split(['+', ' '], 3);
        var tuning = shape.Length > 2 ? Enum.Parse<Tuning>(shape[2]) : Tuning.None;
        return new(
            new(int.Parse(shape[0], CultureInfo.InvariantCulture), int.Parse(shape[1], CultureInfo.InvariantCulture), tuning),
            [.. parts[1].Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(Step.Parse)]);
    }

    /// <summary>Takes the steps with the safety checks, and returns the last state.</summary>
    /// <exception cref="ImpossibleStepException">The trace does not fit today's core, so it would no longer test what it did.</exception>
    public World Follow(Action<Step, World>? onStep = null)
    {
        var world = new World(Shape);
        foreach (var (position, step) in Steps.Index())
        {
            if (world.History.IsRolledBack || !Choices.IsPossible(world, step)) throw new ImpossibleStepException(position, step);
            world = Transitions.After(world, step);
            onStep?.Invoke(step, world);
        }

        return world;
    }

    /// <summary>Follows the trace, and checks the liveness of its last state.</summary>
    /// <exception cref="ViolationException">A guarantee is broken. The core's own assertions throw too.</exception>
    public void Replay(Action<Step, World>? onStep = null) => new LivenessChecker().Check(Follow(onStep));

    public override string ToString() =>
        $"{Shape.Voters}+{Shape.Spares}{(Shape.Tuning == Tuning.None ? "" : $" {Shape.Tuning}")}: {string.Join("; ", Steps)}";
}

internal sealed class ImpossibleStepException(int position, Step step) : Exception($"Step {position + 1}, `{step}`, is not possible.")
{
    public int Position => position;
}
