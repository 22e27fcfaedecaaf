using ActorQuorum.Core;
using ActorQuorum.Explorer.Model;
using ActorQuorum.Explorer.Steps;

namespace ActorQuorum.Explorer.Searches;

/// <summary>Chooses the steps of one random walk. It leaves out about half of the kinds of steps (swarm testing).</summary>
/// <remarks>
/// Independent steps seldom make logs diverge, or leave a member behind a snapshot. So the generator also draws <i>plots</i>, which are
/// sequences of kinds that lead towards such states. Their nodes and events are random too, and other steps can come between them.
/// </remarks>
internal sealed class StepGenerator
{
    private static readonly (StepKind Kind, int Weight)[] s_alwaysUsed =
        [(StepKind.Run, 20), (StepKind.Wait, 5), (StepKind.Deliver, 8), (StepKind.Timeout, 3), (StepKind.Write, 3), (StepKind.Heal, 3)];

    private static readonly string[] s_plots =
    [
        "cut; write; write; run; timeout; run; run; write; run; heal",
        "write; write; timeout; delay; delay; delay; run; run; write; run",
        "write; deliver; write; crash; lose; lose; timeout; run; run",
        "cut; write; run; write; run; snapshot; lose; lose; lose; heal; tick; run",
        "write; run; snapshot; snapshot; write; offer; write; deliver; deliver",
        "read; tick; run; cut; timeout; run; run; read; heal",
        "snapshot; wipe; wait; tick; run; timeout; run",
        "cut; timeout; run; run; restore; cut; tick; run",
        "timeout; timeout; deliver; deliver; deliver; crash; deliver; deliver; run",
        "add; wait; write; tick; run; cut; timeout; run",
        "learner; wait; wait; promote; run; cut; timeout; run",
        "read; remove; run; cut; timeout; run; write",
        "write; transfer; deliver; deliver; run; write; read",
    ];

    private readonly SplitMix64 _random;
    private readonly StepKind[][] _choices;
    private readonly Queue<StepKind> _plot = [];

    public StepGenerator(SplitMix64 random)
    {
        _random = random;
        var optional = Enum.GetValues<StepKind>().Except(s_alwaysUsed.Select(used => used.Kind))
            .Select(kind => (Kind: kind, Weight: DrawWeight()));
        var singles = s_alwaysUsed.Concat(optional).SelectMany(used => Enumerable.Repeat<StepKind[]>([used.Kind], used.Weight));
        _choices = [.. singles, .. s_plots.SelectMany(plot => Enumerable.Repeat(ParsePlot(plot), DrawWeight()))];

        int DrawWeight() => random.Below(2) == 0 ? 0 : 1 << (int)random.Below(3);
    }

    public Step Choose(World world)
    {
        while (true)
        {
            var steps = Choices.List(world, ChooseKind()).ToList();
            if (steps.Count == 0) continue;
            var step = Pick(steps);

            // A leader that times out only steps down, so try again to start an election beside it.
            if (step.Kind == StepKind.Timeout && world[step.A].IsLeader) step = Pick(steps);
            return step.Kind switch
            {
                StepKind.Run => step with { A = _random.Below(4) == 0 ? 0 : 1 + (int)_random.Below(4 * world.Shape.Nodes) },
                StepKind.Wait => step with { A = 1 << (int)_random.Below(4) },
                _ => step,
            };
        }
    }

    private static StepKind[] ParsePlot(string plot) => [.. plot.Split(';').Select(kind => Step.Parse(kind).Kind)];

    private StepKind ChooseKind()
    {
        if (_plot.Count > 0 && _random.Below(8) > 0) return _plot.Dequeue();
        var choice = Pick(_choices);
        if (_plot.Count == 0)
            foreach (var kind in choice[1..])
                _plot.Enqueue(kind);
        return choice[0];
    }

    private T Pick<T>(IReadOnlyList<T> items) => items[(int)_random.Below(items.Count)];
}
