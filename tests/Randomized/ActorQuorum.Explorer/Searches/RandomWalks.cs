using ActorQuorum.Core;
using ActorQuorum.Explorer.Liveness;
using ActorQuorum.Explorer.Model;
using ActorQuorum.Explorer.Steps;

namespace ActorQuorum.Explorer.Searches;

/// <summary>
/// Takes random steps in clusters of one to five voters, which reaches the combinations of faults that exceed every exhaustive search. Each
/// seed is one walk.
/// </summary>
internal sealed class RandomWalks(ulong firstSeed, int seeds) : ISearch
{
    private const int StepsPerWalk = 160;
    private const int StepsPerLivenessCheck = 40;
    private const int MaxNodes = 5;

    /// <summary>Further events are lost, oldest first.</summary>
    private const int MaxEvents = 60;

    public SearchResult Run()
    {
        var total = new SearchResult(0, 0, null);
        for (var seed = firstSeed; seed < firstSeed + (ulong)seeds && total.Counterexample is null; seed++)
        {
            var walk = Walk(new(seed));
            total = new(total.States + walk.States, total.LivenessRuns + walk.LivenessRuns, walk.Counterexample);
        }

        return total;
    }

    public override string ToString() => $"{seeds} random walks from seed {firstSeed}";

    private static SearchResult Walk(SplitMix64 random)
    {
        int[] sizes = [1, 2, 3, 3, 3, 4, 5, 5];
        var voters = sizes[random.Below(sizes.Length)];
        var shape = new Shape(voters, (int)random.Below(MaxNodes - voters + 1), (Tuning)(random.Below(64) & random.Below(64)));
        var generator = new StepGenerator(random);
        var liveness = new LivenessChecker();
        var world = new World(shape);
        var path = new List<Step>();
        try
        {
            // Most walks leave the bootstrap undisturbed, because a fault in it can keep the cluster from ever serving.
            if (random.Below(8) > 0) Take(new(StepKind.Wait, 4 * Shape.TicksPerTimeout));
            for (var count = 1; count <= StepsPerWalk && !world.History.IsRolledBack; count++)
            {
                while (world.Events.Count > MaxEvents && Choices.List(world, StepKind.Lose).Any())
                    Take(Choices.List(world, StepKind.Lose).First());
                Take(generator.Choose(world));
                if (count % StepsPerLivenessCheck == 0 || world.History.IsRolledBack) liveness.Check(world);
            }

            return new(path.Count, liveness.Runs, null);
        }
        catch (Exception error)
        {
            return new(path.Count, liveness.Runs, new(new(shape, [.. path]), error));
        }

        void Take(Step step)
        {
            path.Add(step);
            world = Transitions.After(world, step);
        }
    }
}
