using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Slicing;

/// <summary>Reads the events of one persistence id, from all clusters that have some.</summary>
internal sealed class ChainReader(JournalRouter router, bool isUrgent)
{
    /// <summary>Whether reading passes over events that an earlier cluster has lost.</summary>
    public bool ToleratesHoles { get; init; }

    /// <summary>In a recovery, the sequence number of the actor's snapshot, or zero without one. Null for other readers.</summary>
    public long? SnapshotAt { get; init; }

    public Task<IdPlace> FindAsync(KeyName id, CancellationToken cancellationToken) =>
        IdPlace.FindAsync(router, id, isUrgent, cancellationToken);

    public async Task<long> ReadHighestAsync(string persistenceId, CancellationToken cancellationToken) =>
        (await FindAsync(KeyName.Of(persistenceId), cancellationToken).AnyContext()).RequireNotErasing().Record.Head;

    /// <summary>Returns the events between two inclusive bounds. The upper one must not exceed a head that was read before.</summary>
    public async IAsyncEnumerable<List<StoredEvent>> ReadAsync(
        KeyName id, long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (from > to) yield break;
        var place = (await FindAsync(id, cancellationToken).AnyContext()).RequireNotErasing();
        await foreach (var page in ReadAsync(place, from, to, cancellationToken).AnyContext()) yield return page;
    }

    /// <summary>Does the same for a record that was read before.</summary>
    public async IAsyncEnumerable<List<StoredEvent>> ReadAsync(
        IdPlace place, long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var chain = await FindChainAsync(place, from, to, cancellationToken).AnyContext();
        while (FindObstacle(chain) is { } problem && !ToleratesHoles)
        {
            // A delete between the reads of two clusters looks like a loss.
            var now = await FindAsync(place.Id, cancellationToken).AnyContext();
            if (HasSameEvents(place.Record, now.Record, from)) throw problem;
            if (SnapshotAt is not null || now.Record.DeletedTo < chain.LostTo) throw RecordErrors.Changed();
            from = now.Record.DeletedTo + 1;
            chain = await FindChainAsync(place, from, to, cancellationToken).AnyContext();
        }

        await foreach (var page in ReadAsync(place.Id, chain, cancellationToken).AnyContext()) yield return page;
    }

    public async IAsyncEnumerable<List<StoredEvent>> ReadAsync(
        KeyName id, EventChain chain, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (var (part, _, first, last) in chain.Stretches)
        {
            await foreach (var page in GetReader(part).ReadAsync(id, first, last, cancellationToken).AnyContext()) yield return page;

            // An empty cluster at the same address would have answered without events.
            if (part.IsMapped) await router.VerifyAsync(part, cancellationToken).AnyContext();
        }
    }

    /// <summary>Leaves out the deleted events. If the map changes meanwhile, the record stays valid, because events never move.</summary>
    public Task<EventChain> FindChainAsync(IdPlace place, long from, long to, CancellationToken cancellationToken) => router.RunAsync(
        view =>
        {
            var current = place with { View = view, Part = view.Parts[place.View.Parts.IndexOf(place.Part)] };
            return EventChain.FindAsync(router, current, Math.Max(from, place.Record.DeletedTo + 1), to, isUrgent, cancellationToken);
        },
        cancellationToken);

    /// <summary>Reads a record again. Returns null unless its events from a number on are the same, apart from new ones.</summary>
    public async Task<IdRecord?> ReadAgainAsync(IdPlace place, long from, CancellationToken cancellationToken)
    {
        var (_, part, _, now) = await FindAsync(place.Id, cancellationToken).AnyContext();

        // If a writer has continued the id in another cluster, its record there can lack a delete that came before.
        if (part.Name != place.Part.Name && now.Head != place.Record.Head) return null;
        return HasSameEvents(place.Record, now, from) ? now : null;
    }

    /// <summary>Whether the snapshot that replaces the deleted events is missing by no fault, because somebody has deleted it.</summary>
    public async Task<bool> IsSnapshotDeletedAsync(IdPlace place, CancellationToken cancellationToken)
    {
        if (!place.Record.IsSnapshotBeside || !place.IsAtOwner) return false;
        var replacements = place.Part.Keys.Snapshots(place.Id, place.Record.DeletedTo);
        var found = await router.RunAsync(
            async view =>
            {
                var owner = view.GetOwner(place.Id);
                var reads = await ConfirmedReads.OpenAsync(router, view, owner, isUrgent, cancellationToken).AnyContext();
                return owner.Name != place.Part.Name || await reads.Reader.CountAsync(replacements, cancellationToken).AnyContext() > 0;
            },
            cancellationToken).AnyContext();
        return !found && await ReadAgainAsync(place, from: 0, cancellationToken).AnyContext() is not null;
    }

    /// <summary>Whether the id's events include this one. It asks a cluster only if the record cannot tell.</summary>
    public async Task<bool> HasAsync(IdPlace place, EventMark wanted, CancellationToken cancellationToken)
    {
        if (wanted.IsIn(place.Record) is { } known) return known;
        var chain = await FindChainAsync(place, wanted.SequenceNr, wanted.SequenceNr, cancellationToken).AnyContext();
        if (chain.UnmovedRecord is { } unmoved) return wanted.IsIn(unmoved) != false;
        if (chain.Problem is not null)
        {
            // The event may have just been deleted. And the record of a moved id can lack the mark that would have confirmed it.
            var now = await ReadAgainAsync(place, wanted.SequenceNr + 1, cancellationToken).AnyContext();
            if (now?.DeletedTo == wanted.SequenceNr) return wanted.IsIn(now) == true;
            return place.Record.Earlier is { Writer: 0 } earlier && earlier.Head == wanted.SequenceNr;
        }

        var isFound = false;
        await foreach (var page in ReadAsync(place.Id, chain, cancellationToken).AnyContext())
        {
            if (page.Exists(wanted.Contradicts)) return false;
            isFound |= page.Count > 0;
        }

        if (isFound) return true;

        // A missing event contradicts nothing. If it was deleted since the record was read, the record now has its mark.
        var latest = (await FindAsync(place.Id, cancellationToken).AnyContext()).Record;
        return !latest.IsErasing && wanted.IsIn(latest) != false;
    }

    /// <summary>Unlike <see cref="HasAsync"/>, it needs a proof. A delete of version 0.11, or up to a gap, can leave no mark.</summary>
    public async Task<bool> ConfirmsAsync(IdPlace place, EventMark wanted, CancellationToken cancellationToken)
    {
        var stored = place.Record;
        if (stored.DeletedTo < wanted.SequenceNr)
        {
            if (!await HasAsync(place, wanted, cancellationToken).AnyContext()) return false;
            stored = (await FindAsync(place.Id, cancellationToken).AnyContext()).Record;
            if (stored.DeletedTo < wanted.SequenceNr) return true;
        }

        // Earlier releases have stored no marks at all.
        return stored.DeletedTo == wanted.SequenceNr
            && (wanted.Writer == stored.DeletedWriter || wanted.Writer == stored.Writer || stored is { DeletedWriter: 0, Writer: 0 });
    }

    /// <summary>Returns the offset of an event within its cluster, or null if it is deleted or damaged.</summary>
    public async Task<long?> FindOffsetAsync(IdPlace place, long sequenceNr) =>
        await FindChainAsync(place, sequenceNr, sequenceNr, CancellationToken.None).AnyContext() is { Stretches: [var only] }
            ? await GetReader(only.Part).FindOffsetAsync(place.Id, sequenceNr).AnyContext()
            : null;

    private static bool HasSameEvents(IdRecord before, IdRecord now, long from)
    {
        var hasLostSome = now.IsErasing || now.Head < before.Head || (now.DeletedTo != before.DeletedTo && now.DeletedTo >= from);
        return !hasLostSome && now.Writer == before.Writer;
    }

    private QuorumException? FindObstacle(EventChain chain) => chain.HasLoss || SnapshotAt < chain.LostTo ? chain.Problem : null;

    private EventReader GetReader(JournalPart part) => new(new(part.GetStore(isUrgent)), router.Keys);
}
