using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Tracks the events that one projection worker is currently handling. An erasure normally waits until every projection has handled the
/// events that it deletes, which would deadlock if a handler is itself awaiting that erasure.
/// </summary>
/// <remarks>
/// Instead of waiting for a batch of its own process, the erasure deletes the event and leaves a marker in the projection's
/// <see cref="ProjectionRegistration"/>, because the batch then holds the only copy. The marker is removed when the batch is committed. If
/// the batch is discarded or its lease expires, the marker becomes a defect, which tells the operator that the read model missed an event.
/// </remarks>
internal sealed class RunningBatch(ProjectionSettings projection)
{
    /// <summary>Keeps a registration within its size limit. Beyond it, an erasure reports that the projection has missed events.</summary>
    private const int MaxMarkers = 1000;

    /// <summary>An erasure waits this long for a batch, including its retries, before it assumes that the handler is blocked.</summary>
    private static readonly TimeSpan s_blockedAfter = TimeSpan.FromSeconds(1);

    /// <summary>The running batches of this process for each journal, each with the name of its projection.</summary>
    private static readonly ConditionalWeakTable<JournalRouter, ConcurrentDictionary<RunningBatch, string>> s_running = [];

    private readonly Lock _gate = new();

    /// <summary>
    /// The markers that this worker still has to remove, by event: the cluster that stores the marker, and whether a batch with the event
    /// has been committed.
    /// </summary>
    private readonly Dictionary<(string Id, long Offset), (JournalClusterClient Cluster, bool IsCommitted)> _erased = [];
    private List<FoundEvent> _events = [];
    private MonotonicTimestamp _startedAt;

    public ProjectionSettings Projection => projection;

    private bool MayBeBlocked => _startedAt.Elapsed >= s_blockedAfter;

    /// <summary>Returns the batches of a projection in this process that may be awaiting an erasure.</summary>
    public static IEnumerable<RunningBatch> FindBlocked(JournalRouter journal, string name) =>
        s_running.GetOrCreateValue(journal).Where(running => running.Key.MayBeBlocked && running.Value == name)
            .Select(running => running.Key);

    public void Begin(List<FoundEvent> events)
    {
        lock (_gate)
        {
            _events = events;
            _startedAt.SetToNow();
        }

        s_running.GetOrCreateValue(projection.Journal)[this] = projection.Name;
    }

    public void End(bool isCommitted)
    {
        s_running.GetOrCreateValue(projection.Journal).TryRemove(this, out _);
        lock (_gate)
        {
            if (isCommitted && _erased.Count > 0)
            {
                foreach (var key in _events.Select(found => (found.PersistenceId, found.Offset)))
                    if (_erased.TryGetValue(key, out var erased)) _erased[key] = (erased.Cluster, IsCommitted: true);
            }

            _events = [];
        }
    }

    public bool Contains(string id, long offset)
    {
        lock (_gate) return _events.Exists(found => found.Offset == offset && found.PersistenceId == id);
    }

    /// <summary>
    /// Stores a marker for an event that is about to be erased. Returns false if the batch does not contain the event, or there are too
    /// many markers.
    /// </summary>
    public async Task<bool> TryMarkErasedAsync(JournalClusterClient cluster, string id, long offset, CancellationToken stop)
    {
        // Track the marker before writing it, so that the worker also removes one whose write only appears to have failed.
        lock (_gate)
        {
            if (!Contains(id, offset)) return false;
            _erased[(id, offset)] = (cluster, IsCommitted: false);
        }

        var marker = ErasedInFlightEvent.Of(projection.Lease, offset);
        var isMarked = false;
        await ProjectionRegistration.ChangeAsync(cluster, projection.Name, AddMarker, stop).AnyContext();
        if (isMarked && Contains(id, offset)) return true;

        // The batch has ended meanwhile or the marker did not fit. The caller decides from the offsets whether the event was missed.
        await RemoveMarkerAsync(cluster, offset, recordsDefect: false, stop).AnyContext();
        return false;

        ProjectionRegistration AddMarker(ProjectionRegistration registration)
        {
            isMarked = registration.ErasedInBatches.Count < MaxMarkers;
            return isMarked ? registration with { ErasedInBatches = [.. registration.ErasedInBatches.Union([marker])] } : registration;
        }
    }

    /// <summary>Removes the markers of committed events. No batch may be running.</summary>
    /// <param name="isDropping">
    /// Whether the worker is discarding the events that it has read, which turns the remaining markers into a defect.
    /// </param>
    /// <param name="abort">Cancels the operation.</param>
    public async Task ResolveMarkersAsync(bool isDropping, CancellationToken abort)
    {
        foreach (var (key, (cluster, isCommitted)) in _erased.Where(erased => isDropping || erased.Value.IsCommitted).ToList())
        {
            await RemoveMarkerAsync(cluster, key.Offset, recordsDefect: !isCommitted, abort).AnyContext();
            _erased.Remove(key);
        }
    }

    private Task RemoveMarkerAsync(JournalClusterClient cluster, long offset, bool recordsDefect, CancellationToken stop)
    {
        var marker = ErasedInFlightEvent.Of(projection.Lease, offset);
        return ProjectionRegistration.ChangeAsync(
            cluster, projection.Name, registration => registration.ResolveErasedEvents(erased => erased == marker, !recordsDefect), stop);
    }
}
