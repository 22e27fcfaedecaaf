using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Reads and deletes the events of one persistence id, along the chain of its slice. Each cluster that continues an id records the head
/// that it had before. So a reader asks earlier clusters only for events that it needs, and notices if they have lost some.
/// </summary>
internal sealed class ChainReader(JournalRouter router, bool isUrgent)
{
    /// <summary>An actor whose entry is forgotten reads the earlier head again with its next write.</summary>
    private const int MaxEarlierHeads = 100_000;

    /// <summary>The heads that recoveries have found behind a seal, for the first write in the cluster that has the slice now.</summary>
    private readonly Dictionary<string, (JournalPart Owner, long Head)> _earlierHeads = [];

    /// <summary>Whether reading passes over events that an earlier cluster has lost.</summary>
    public bool ToleratesHoles { get; init; }

    public Task<long> ReadHighestAsync(string persistenceId, CancellationToken cancellationToken) => router.RunAsync(
        async view =>
        {
            var id = KeyName.Of(persistenceId);
            var chain = view.GetChain(id);
            var head = await ReadHeadAsync(view, chain[0], id, cancellationToken).AnyContext();
            if (head > 0 || chain.Count == 1) return head;
            head = await ReadEarlierHeadAsync(view, id, cancellationToken).AnyContext();
            if (isUrgent) Remember(persistenceId, chain[0], head);
            return head;
        },
        cancellationToken);

    /// <summary>Returns the head in the clusters that have sealed the id's slice. Only an erasure can change it.</summary>
    public async Task<long> ReadEarlierHeadAsync(JournalView view, KeyName id, CancellationToken cancellationToken)
    {
        foreach (var part in view.GetChain(id).Skip(1))
            if (await ReadHeadAsync(view, part, id, cancellationToken).AnyContext() is > 0 and var head)
                return head;
        return 0;
    }

    /// <summary>Returns the earlier head that the id's last recovery has found for this owner, or null. It then forgets it.</summary>
    public long? TakeEarlierHead(string persistenceId, JournalPart owner)
    {
        lock (_earlierHeads) return _earlierHeads.Remove(persistenceId, out var known) && known.Owner == owner ? known.Head : null;
    }

    /// <summary>Returns the events between two inclusive bounds. The upper one must not exceed a head that was read before.</summary>
    public async IAsyncEnumerable<List<StoredEvent>> ReadAsync(
        KeyName id, long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var stretches = await FindAsync(id, from, to, ToleratesHoles, cancellationToken).AnyContext();
        var hasFirstEvent = false;
        foreach (var (part, first, last) in stretches)
        {
            await foreach (var page in GetReader(part).ReadAsync(id, first, last, cancellationToken).AnyContext())
            {
                hasFirstEvent |= page is [var next, ..] && next.SequenceNr == stretches[0].First;
                yield return page;
            }

            // An empty cluster at the same address would have answered without events.
            if (part.IsMapped) await router.VerifyAsync(part, cancellationToken).AnyContext();
        }

        // Only a recovery builds a state on the events, and so depends on the deleted ones.
        if (isUrgent && !hasFirstEvent && stretches is [var oldest, ..] && router.Current is { } view && oldest.Part != view.GetOwner(id))
            await DeleteNotes.CheckAsync(view, id, cancellationToken).AnyContext();
    }

    /// <summary>Returns the offset of an event within its cluster, or null if it is deleted or damaged.</summary>
    public async Task<long?> FindOffsetAsync(KeyName id, long sequenceNr) =>
        await FindAsync(id, sequenceNr, sequenceNr, toleratesHoles: true, CancellationToken.None).AnyContext() is [var only]
            ? await GetReader(only.Part).FindOffsetAsync(id, sequenceNr).AnyContext()
            : null;

    /// <summary>Deletes the oldest events first. A sealed cluster still takes deletes.</summary>
    /// <inheritdoc cref="EventDeleter.Limit"/>
    public async Task DeleteAsync(string persistenceId, long to, Func<long, bool>? mayExceed, CancellationToken cancellationToken)
    {
        var id = KeyName.Of(persistenceId);
        to = EventDeleter.Limit(to, await ReadHighestAsync(persistenceId, cancellationToken).AnyContext(), mayExceed);
        foreach (var (part, _, last) in await FindAsync(id, 1, to, toleratesHoles: true, cancellationToken).AnyContext())
        {
            var view = router.Current!;
            if (part.IsMapped && part != view.GetOwner(id))
            {
                var records = router.Keys.Records(id, 0);
                if (await new StoreReader(part.Other).FindFirstAsync(records, cancellationToken).AnyContext() is null) continue;
                await DeleteNotes.WriteAsync(view, part, id, cancellationToken).AnyContext();
            }

            await new EventDeleter(part.Other, router.Keys).DeleteAsync(id, last, cancellationToken).AnyContext();
        }
    }

    private QuorumStore GetStore(JournalPart part) => isUrgent ? part.Urgent : part.Other;

    private EventReader GetReader(JournalPart part) => new(new(GetStore(part)), router.Keys);

    private void Remember(string persistenceId, JournalPart owner, long head)
    {
        lock (_earlierHeads)
        {
            if (_earlierHeads.Count >= MaxEarlierHeads) _earlierHeads.Clear();
            _earlierHeads[persistenceId] = (owner, head);
        }
    }

    private async Task<long> ReadHeadAsync(JournalView view, JournalPart part, KeyName id, CancellationToken cancellationToken)
    {
        var (head, _) = await GetReader(part).ReadHighestAsync(id, cancellationToken).AnyContext();
        await router.ConfirmAsync(view, part, cancellationToken).AnyContext();
        return head;
    }

    private Task<List<Stretch>> FindAsync(KeyName id, long from, long to, bool toleratesHoles, CancellationToken cancellationToken) =>
        router.RunAsync(view => FindAsync(view, id, from, to, toleratesHoles, cancellationToken), cancellationToken);

    /// <summary>Returns the clusters that have the events between two bounds, oldest first.</summary>
    private async Task<List<Stretch>> FindAsync(
        JournalView view, KeyName id, long from, long to, bool toleratesHoles, CancellationToken cancellationToken)
    {
        var chain = view.GetChain(id);
        from = Math.Max(from, 1);
        if (from > to) return [];
        if (chain is [var only]) return [new(only, from, to)];
        List<Stretch> stretches = [];

        // The missing events of a hole were in one of these clusters.
        List<JournalPart> asked = [];
        foreach (var part in chain)
        {
            // The head and the entry in the list are created together, so the entry cannot be older than the head.
            var (head, _) = await GetReader(part).ReadHighestAsync(id, cancellationToken).AnyContext();
            var (listed, _) = await new StoreReader(GetStore(part)).GetAsync(router.Keys.Id(id), cancellationToken).AnyContext();
            await router.ConfirmAsync(view, part, cancellationToken).AnyContext();
            asked.Add(part);
            if (head == 0) continue;
            if (head < to && !toleratesHoles) throw ClusterErrors.Hole(asked, Math.Max(from, head + 1), to);
            var earlier = Head.DecodeEarlier(listed);
            if (earlier < to) stretches.Insert(0, new(part, Math.Max(from, earlier + 1), to));
            to = Math.Min(to, earlier);
            if (from > to) return stretches;
            asked.Clear();
        }

        return toleratesHoles ? stretches : throw ClusterErrors.Hole(asked.Count > 0 ? asked : chain, from, to);
    }

    private readonly record struct Stretch(JournalPart Part, long First, long Last);
}
