using System.Collections.Immutable;
using ActorQuorum.Explorer.Liveness;
using ActorQuorum.Explorer.Model;
using ActorQuorum.Explorer.States;
using ActorQuorum.Explorer.Steps;

namespace ActorQuorum.Explorer.Searches;

/// <summary>
/// Visits every state that can be reached from the end of a trace within the bounds, depth first, and visits equal states once. It checks
/// safety after each step, and liveness in each state.
/// </summary>
/// <remarks>
/// The bounds say how often each kind of step may occur, and each such step is tried between any two events. Events arrive oldest first,
/// except that the bound <c>delay</c> holds that many back, each until any later moment or for ever (delay-bounded scheduling, Emmi, Qadeer
/// and Rakamarić 2011). With the bound <c>deliver</c> instead, the events arrive in every possible order. A partition can end at any time.
/// </remarks>
/// <param name="start">The trace that leads to the first state.</param>
/// <param name="bounds">Kinds of steps, each with its limit: <c>timeout 2; crash 1</c>.</param>
internal sealed class ExhaustiveSearch(string start, string bounds) : ISearch
{
    private readonly Trace _start = Trace.Parse(start);
    private readonly ImmutableArray<Step> _bounds = [.. bounds.Split(';').Select(Step.Parse)];

    private bool AllowsAnyOrder => _bounds.Any(bound => bound.Kind == StepKind.Deliver);

    public SearchResult Run()
    {
        var visited = new HashSet<ulong>();
        var liveness = new LivenessChecker();
        var path = new List<Step>(_start.Steps);
        var left = _bounds.Select(bound => bound.A).ToArray();
        try
        {
            Visit(_start.Follow());
            return new(visited.Count, liveness.Runs, null);
        }
        catch (Exception error)
        {
            return new(visited.Count, liveness.Runs, new(_start with { Steps = [.. path] }, error));
        }

        void Visit(World world)
        {
            if (!_bounds.Where((bound, at) => bound.Kind == StepKind.Restore && left[at] > 0).Any()) world.DiscardBackups();
            if (!visited.Add(left.Aggregate(world.GetHash(!AllowsAnyOrder), (hash, count) => StateHash.Add(hash, (ulong)count)))) return;
            liveness.Check(world);
            if (world.History.IsRolledBack) return;
            foreach (var step in ListUnboundedSteps(world)) Take(world, step);
            for (var at = 0; at < left.Length; at++)
            {
                if (left[at] == 0) continue;
                left[at]--;
                foreach (var step in ListBoundedSteps(world, _bounds[at].Kind)) Take(world, step);
                left[at]++;
            }
        }

        void Take(World world, Step step)
        {
            path.Add(step);
            Visit(Transitions.After(world, step));
            path.RemoveAt(path.Count - 1);
        }
    }

    public override string ToString() => $"from `{start}`, up to `{bounds}`";

    private IEnumerable<Step> ListUnboundedSteps(World world) =>
        Choices.List(world, StepKind.Run).Concat(Choices.List(world, StepKind.Heal))
            .Concat(Choices.List(world, StepKind.Deliver).Where(step => AllowsAnyOrder || world.Events[step.A].IsDelayed));

    /// <summary>An event is held back when it is about to arrive, because doing so earlier would lead to the same states.</summary>
    private static IEnumerable<Step> ListBoundedSteps(World world, StepKind kind) =>
        Choices.List(world, kind).Where(step => kind is not (StepKind.Delay or StepKind.Duplicate) || step.A == world.FindNext());
}
