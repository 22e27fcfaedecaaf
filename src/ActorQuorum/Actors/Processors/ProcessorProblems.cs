using ActorQuorum.Actors.Shared;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Processors;

/// <summary>
/// Reports faults of processors (users' command handlers) to the operator as node problems: a handler that hangs, crashes the process, or
/// produces a different outcome than on the leader. This class is thread-safe.
/// </summary>
internal sealed class ProcessorProblems(ActorHost host, ReplicaView replica, ProblemRegistry problems)
{
    /// <summary>How long a problem remains reported after its last occurrence.</summary>
    private static readonly TimeSpan s_lifetime = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<ProblemKind, TimeSpan> _endsAt = [];

    public void OnDiffers(string processor) => ReportForAWhile(new(
        ProblemKind.ProcessorDiffers,
        $"The processor '{processor}' produced a different outcome on {replica.Name} than on the leader. "
        + "All members store the leader's outcome.",
        "This is normal during the rollout of a changed handler. Otherwise compare the builds, and make the handler deterministic: "
        + "it must use only its arguments."));

    public void OnReplayInDoubt(long index) => ReportForAWhile(new(
        ProblemKind.ProcessorChanged,
        $"The condition of entry {index} failed while {replica.Name} replayed its log, "
        + "and that condition depends on processor commands from before the upgrade.",
        "If a handler changed during the upgrade, conditional writes may be lost. "
        + "Compare the keys with a backup from before the upgrade."));

    public void OnCrashed(string processor) => ReportCrash($"the processor '{processor}'");

    public void OnCrashedAt(long index) => ReportCrash($"a processor for entry {index}");

    public void OnKeepsCrashing() => ReportForAWhile(new(
        ProblemKind.ProcessorCrashed,
        $"The process of {replica.Name} has exited twice inside a processor's handler, "
        + $"so {replica.Name} now runs handlers only while it is the leader.",
        "Find the cause in the last output of that process, fix the handler, and restart the member."));

    public void OnHung(string processor, TimeSpan limit) => problems.Set(new(
        ProblemKind.ProcessorHangs,
        FormattableString.Invariant($"The processor '{processor}' has not returned on {replica.Name} within {limit.TotalSeconds:0.#} s."),
        "Fix the handler, and restart the member to free its thread. If the handler needs more time, raise limits.request-timeout."));

    public void OnAllReturned() => problems.Clear(ProblemKind.ProcessorHangs);

    public void Tick()
    {
        lock (_gate)
        {
            foreach (var (kind, endsAt) in _endsAt)
            {
                if (host.Now < endsAt) continue;
                _endsAt.Remove(kind);
                problems.Clear(kind);
            }
        }
    }

    private void ReportCrash(string callee) => ReportForAWhile(new(
        ProblemKind.ProcessorCrashed,
        $"The process of {replica.Name} exited during a call of {callee}, so {replica.Name} does not retry that call.",
        "Unless the process was killed, find the cause in its last output, and fix the handler."));

    private void ReportForAWhile(NodeProblem problem)
    {
        lock (_gate)
        {
            problems.Set(problem);
            _endsAt[problem.Kind] = host.Now + s_lifetime;
        }
    }
}
