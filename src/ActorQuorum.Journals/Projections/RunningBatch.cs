using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using ActorQuorum.Journals.Growth;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// The events that one worker is handling. An erasure in the same process cannot wait for them, because the handler may be awaiting that
/// erasure. The worker then holds the only copy of an event, so the registration notes that until the batch is committed. If the
/// batch fails or its lease ends instead, the note becomes a defect.
/// </summary>
internal sealed class RunningBatch(ProjectionPlan plan)
{
    /// <summary>Keeps a registration within its size limit. A further erasure reports that it has overtaken the projection.</summary>
    private const int MaxNotes = 1000;

    /// <summary>A handler that succeeds or fails within this time is waited for, including its retries.</summary>
    private static readonly TimeSpan s_blockedAfter = TimeSpan.FromSeconds(1);

    private static readonly ConditionalWeakTable<JournalRouter, ConcurrentDictionary<RunningBatch, string>> s_running = [];

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Id, long Offset), (JournalPart Part, bool IsCommitted)> _erased = [];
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
            foreach (var key in isCommitted && _erased.Count > 0 ? _events.Select(found => (found.PersistenceId, found.Offset)) : [])
                if (_erased.TryGetValue(key, out var erased)) _erased[key] = (erased.Part, IsCommitted: true);
            _events = [];
        }
    }

    public bool Contains(string id, long offset)
    {
        lock (_gate) return _events.Exists(found => found.Offset == offset && found.PersistenceId == id);
    }

    /// <summary>Notes that an event is about to be erased. Returns false if the batch does not contain the event.</summary>
    public async Task<bool> TryMarkErasedAsync(JournalPart part, string id, long offset, CancellationToken stop)
    {
        // The worker learns of the note first, so that it also removes one whose write seems to fail.
        lock (_gate)
        {
            if (!Contains(id, offset)) return false;
            _erased[(id, offset)] = (part, IsCommitted: false);
        }

        var note = new ErasedInBatch(plan.Lease, offset);
        var isNoted = false;
        await Registration.ChangeAsync(part, plan.Name, AddNote, stop).AnyContext();
        if (isNoted && Contains(id, offset)) return true;

        // The batch has ended meanwhile, so the caller decides from the projection's offsets.
        await RemoveNoteAsync(part, offset, isCommitted: true, stop).AnyContext();
        return false;

        Registration AddNote(Registration stored)
        {
            isNoted = stored.ErasedInBatches.Count < MaxNotes;
            return isNoted ? stored with { ErasedInBatches = [.. stored.ErasedInBatches.Union([note])] } : stored;
        }
    }

    /// <summary>Removes the notes of committed events. No batch may be running.</summary>
    /// <param name="isDropping">Whether the worker discards the events that it has read, which makes the other notes a defect.</param>
    /// <param name="abort">Stops the work.</param>
    public async Task SettleAsync(bool isDropping, CancellationToken abort)
    {
        foreach (var (key, (part, isCommitted)) in _erased.Where(erased => isDropping || erased.Value.IsCommitted).ToList())
        {
            await RemoveNoteAsync(part, key.Offset, isCommitted, abort).AnyContext();
            _erased.Remove(key);
        }
    }

    private Task RemoveNoteAsync(JournalPart part, long offset, bool isCommitted, CancellationToken stop) => Registration.ChangeAsync(
        part, plan.Name, stored => stored.Settle(note => note == new ErasedInBatch(plan.Lease, offset), isCommitted), stop);
}
