using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.PersistenceIds;

/// <summary>
/// Replays a persistent actor's events after its snapshot, and verifies that together they form a state that the persistence ID really had.
/// </summary>
/// <remarks>
/// An erasure, a restore from backup or an unfinished import can leave a snapshot and events that do not belong together. The recovery
/// therefore fails if the snapshot that replaced deleted events is missing, if the snapshot's last event differs from the stored one, or if
/// the ID's <c>IdRecord</c> shows that its history changed during the replay.
/// <para>Terms:</para>
/// <list type="bullet">
/// <item>An ID's record (<c>IdRecord</c>) holds its highest sequence number (<c>Head</c>) and its last deleted one
/// (<c>DeletedTo</c>).</item>
/// <item>An event's writer is a hash that identifies the actor incarnation that stored it. Zero means unknown.</item>
/// <item>An erasure permanently removes all data of a persistence ID, and an import adds the events of an export file to the
/// journal.</item>
/// <item>The journal's map assigns slices (hash partitions of the persistence IDs) to clusters. A view (<c>JournalView</c>) is one version
/// of the map, and has a client for each cluster, called a part (<c>JournalPart</c>).</item>
/// </list>
/// </remarks>
internal sealed class IdRecovery
{
    private readonly ChainReader _reader;
    private readonly IdLocation _location;
    private readonly Incarnation _actor;

    /// <summary>
    /// The snapshot's basis (the last event that it includes), while the replay still has to compare it with the stored event.
    /// </summary>
    private EventFingerprint? _unverifiedBasis;

    private IdRecovery(ChainReader reader, IdLocation location, Incarnation actor)
    {
        _reader = reader;
        _location = location;
        _actor = actor;
    }

    /// <summary>The highest sequence number of the persistence ID.</summary>
    public long Head => _location.Record.Head;

    /// <summary>
    /// Reads the persistence ID's record, and checks the snapshot against it. The actor must already have loaded its snapshot.
    /// </summary>
    public static async Task<IdRecovery> BeginAsync(JournalRouter router, Incarnation actor, CancellationToken cancellationToken)
    {
        var reader = new ChainReader(router, isUrgent: true) { SnapshotAt = actor.Snapshot?.SequenceNr ?? 0 };
        var location = (await reader.FindAsync(KeyName.Of(actor.PersistenceId), cancellationToken).AnyContext()).RequireNotErasing();
        var recovery = new IdRecovery(reader, location, actor);
        await recovery.CheckSnapshotAsync(cancellationToken).AnyContext();
        return recovery.Begin(router);
    }

    /// <summary>
    /// Returns the events between two inclusive sequence numbers. The enumeration can still fail after the last page, when the final checks
    /// run.
    /// </summary>
    public async IAsyncEnumerable<List<StoredEvent>> ReplayAsync(
        long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var record = _location.Record;

        // Start early enough to see the snapshot's basis, but after the deleted events.
        var start = Math.Max(Math.Min(from, _unverifiedBasis?.SequenceNr ?? from), record.DeletedTo + 1);
        var first = Math.Max(start, from);

        // "start" is the first event to read, "first" is the first one to return, and "last" is the one that was returned last.
        var last = new EventFingerprint(first - 1, Writer: 0);
        var lacksStart = false;
        var hasGap = false;
        await foreach (var page in _reader.ReadAsync(_location, start, to, cancellationToken).AnyContext())
        {
            if (_unverifiedBasis is { } basis && page.Exists(basis.Contradicts)) throw RecordErrors.ForeignSnapshot(basis.SequenceNr);
            if (page.Exists(next => next.SequenceNr == _unverifiedBasis?.SequenceNr)) _unverifiedBasis = null;
            page.RemoveAll(next => next.SequenceNr < from);
            foreach (var next in page)
            {
                lacksStart |= last.SequenceNr < first && next.SequenceNr > first;
                hasGap |= next.SequenceNr != last.SequenceNr + 1;
                last = new(next.SequenceNr, next.Writer);
            }

            yield return page;
        }

        if (first > to) yield break;

        // Read the record again to check that the history has not changed during the replay, unless the events prove that by themselves.
        // They do if they have no gap and, when the replay reaches the ID's last event, that event has the writer that the record names.
        var isVerified = !hasGap && last.SequenceNr == to && (to < record.Head || record.Writer == last.Writer);
        if (!isVerified || _unverifiedBasis is not null)
        {
            var currentRecord = await _reader.ReadAgainAsync(_location, first, cancellationToken).AnyContext()
                ?? throw RecordErrors.Changed();
            if (_unverifiedBasis?.IsIn(currentRecord) == false) throw RecordErrors.ForeignSnapshot(_unverifiedBasis.Value.SequenceNr);
        }

        if (lacksStart || last.SequenceNr < first) await CheckDeleteMarkersAsync(first, cancellationToken).AnyContext();
        _actor.OnReplayed(last);
    }

    /// <inheritdoc cref="ChainReader.FindOffsetAsync"/>
    public Task<long?> FindOffsetAsync(long sequenceNr) => _reader.FindOffsetAsync(_location, sequenceNr);

    private IdRecovery Begin(JournalRouter router)
    {
        _actor.OnRecovering(router, _location.Record);
        if (_actor.Snapshot?.Basis is { } basis) _actor.OnReplayed(basis);
        return this;
    }

    private async Task CheckSnapshotAsync(CancellationToken cancellationToken)
    {
        var record = _location.Record;
        var snapshot = _actor.Snapshot;
        if (record.Head < record.ImportedTo) throw RecordErrors.Importing(record);
        var lacksSnapshot = record.NeedsSnapshot && _actor.HasRequestedSnapshot && (snapshot?.SequenceNr ?? 0) < record.DeletedTo;
        if (lacksSnapshot && !await _reader.IsSnapshotDeletedAsync(_location, cancellationToken).AnyContext())
            throw RecordErrors.MissingSnapshot(
                record.DeletedTo, _location.View.Map is null ? null : _location.View.GetOwner(_location.Id).Name);
        var snapshotAt = snapshot?.SequenceNr ?? 0;

        // If the ID has moved between clusters, check that no restore has lost the snapshot that replaced its deleted events.
        var loss = await DeleteMarkers.FindMovedLossAsync(_location, snapshotAt, _actor.SnapshotView, cancellationToken).AnyContext();
        if (loss is not null) throw loss;
        if (snapshot?.Basis is not { } basis) return;

        // The application has switched to a new journal, but has kept its snapshot store.
        if (record.Head == 0 && snapshot.Journal != _location.Part.Keys.Prefix) return;

        // The basis is the last event that the snapshot includes, and IsIn returns null if only that stored event can confirm it. The
        // replay can compare the event without an extra request if later events are replayed anyway, and if the event is in the same
        // cluster as the record (after Earlier.Head, the last event in earlier clusters).
        var isReplayed = snapshot.SequenceNr < record.Head && basis.SequenceNr > (record.Earlier?.Head ?? 0);
        if (basis.IsIn(record) is null && isReplayed) _unverifiedBasis = basis;
        else if (!await _reader.HasAsync(_location, basis, cancellationToken).AnyContext())
            throw RecordErrors.ForeignSnapshot(snapshot.SequenceNr);
    }

    /// <summary>
    /// Checks for a lost snapshot when the first events are missing although the record does not list them as deleted. Below feature level
    /// 10, a delete in a former owner left a marker key instead of updating the record, which reveals whether the replacing snapshot was
    /// lost.
    /// </summary>
    private async Task CheckDeleteMarkersAsync(long start, CancellationToken cancellationToken)
    {
        var chain = await _reader.FindChainAsync(_location, start, start, cancellationToken).AnyContext();
        if (chain.Ranges is not [var oldest] || oldest.Part.Name == _location.View.GetOwner(_location.Id).Name) return;
        if (await DeleteMarkers.FindLossAsync(_location, _actor.SnapshotView, cancellationToken).AnyContext() is { } loss) throw loss;
    }
}
