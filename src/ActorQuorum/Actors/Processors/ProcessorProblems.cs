using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Processors;

/// <summary>Reports what is wrong with a node's handlers. Any thread can use this class.</summary>
internal sealed class ProcessorProblems(ActorHost context, Replica node)
{
    /// <summary>How long a problem stays after the last command that showed it.</summary>
    private static readonly TimeSpan s_lifetime = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<ProblemKind, TimeSpan> _endsAt = [];

    public void OnDiffers(string processor) => ReportForAWhile(new(
        ProblemKind.ProcessorDiffers,
        $"The processor '{processor}' gives another outcome on {node.Name} than on the leader. All members store the leader's outcome.",
        "This is normal while a change is rolled out. Otherwise compare the builds, and let the handler use only its arguments."));

    public void OnReplayInDoubt(long index) => ReportForAWhile(new(
        ProblemKind.ProcessorChanged,
        $"The condition of entry {index} has failed in the replay of {node.Name}, and depends on old commands of processors.",
        "If a handler has changed with the upgrade from 0.11, such writes may be lost. Compare the keys with a backup from before."));

    public void OnCrashed(string processor) => ReportForAWhile(new(
        ProblemKind.ProcessorCrashed,
        $"The process of {node.Name} has ended in a call of the processor '{processor}', so {node.Name} does not repeat that call.",
        "Unless the process was killed, find the cause in its last output, and correct the handler."));

    public void OnKeepsCrashing() => ReportForAWhile(new(
        ProblemKind.ProcessorCrashed,
        $"The process of {node.Name} has ended twice in a processor's handler, so {node.Name} calls handlers only while it leads.",
        "Find the cause in the last output of that process, correct the handler, and restart the member."));

    public void OnHung(string processor, TimeSpan limit) => node.View.Problems.Set(new(
        ProblemKind.ProcessorHangs,
        FormattableString.Invariant($"The processor '{processor}' has not returned on {node.Name} within {limit.TotalSeconds:0.#} s."),
        "Correct the handler, and restart the member to free its thread. If the handler needs more time, raise limits.request-timeout."));

    public void OnAllReturned() => node.View.Problems.Clear(ProblemKind.ProcessorHangs);

    public void Tick()
    {
        lock (_gate)
        {
            foreach (var (kind, endsAt) in _endsAt)
            {
                if (context.Now < endsAt) continue;
                _endsAt.Remove(kind);
                node.View.Problems.Clear(kind);
            }
        }
    }

    private void ReportForAWhile(NodeProblem problem)
    {
        lock (_gate)
        {
            node.View.Problems.Set(problem);
            _endsAt[problem.Kind] = context.Now + s_lifetime;
        }
    }
}
