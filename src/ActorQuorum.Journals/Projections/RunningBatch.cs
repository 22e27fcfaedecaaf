using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// The events that one worker is handling. An erasure in the same process cannot wait for them, because the handler may be awaiting that
/// erasure. The worker then holds the only copy, and reports a defect if it does not commit it.
/// </summary>
internal sealed class RunningBatch(ProjectionPlan plan)
{
    /// <summary>A handler that succeeds or fails within this time is waited for, including its retries.</summary>
    private static readonly TimeSpan s_blockedAfter = TimeSpan.FromSeconds(1);

    private static readonly ConditionalWeakTable<JournalRouter, ConcurrentDictionary<RunningBatch, string>> s_running = [];

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Id, long Offset), JournalPart> _erased = [];
    private List<FoundEvent> _events = [];
    private long _startedAt;

    public ProjectionPlan Plan => plan;

    private bool MayBeBlocked => Scheduler.Time.GetElapsedTime(Volatile.Read(ref _startedAt)) >= s_blockedAfter;

    /// <summary>Returns the batches of a projection in this process that may be awaiting an erasure.</summary>
    public static IEnumerable<RunningBatch> FindBlocked(JournalRouter journal, string name) =>
        s_running.GetOrCreateValue(journal).Where(next => next.Key.MayBeBlocked && next.Value == name).Select(next => next.Key);

    public void Begin(List<FoundEvent> events)
    {
        lock (_gate) (_events, _startedAt) = (events, Scheduler.Time.GetTimestamp());
        s_running.GetOrCreateValue(plan.Journal)[this] = plan.Name;
    }

    public void End(bool isCommitted)
    {
        s_running.GetOrCreateValue(plan.Journal).TryRemove(this, out _);
        lock (_gate)
        {
            if (isCommitted) _events.ForEach(found => _erased.Remove((found.PersistenceId, found.Offset)));
            _events = [];
        }
    }

    public bool Contains(string id, long offset)
    {
        lock (_gate) return _events.Exists(found => found.Offset == offset && found.PersistenceId == id);
    }

    /// <summary>Returns false if the batch does not contain the event.</summary>
    public bool TryMarkErased(JournalPart part, string id, long offset)
    {
        lock (_gate)
        {
            if (!Contains(id, offset)) return false;
            _erased[(id, offset)] = part;
            return true;
        }
    }

    /// <summary>Records a defect if the worker has dropped erased events. No batch may be running.</summary>
    public async Task ReportDroppedAsync(CancellationToken abort)
    {
        foreach (var part in _erased.Values.Distinct()) await ErasureBarrier.RecordDefectAsync(part, plan.Name, abort).AnyContext();
        _erased.Clear();
    }
}
