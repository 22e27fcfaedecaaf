using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Stores;

namespace ActorQuorum.Chaos.Platforms;

/// <summary>Appends and deletes the events of one persistence id, with the commands of the Akka.Persistence plugin.</summary>
internal sealed class EventWriter(string id, Random random) : ICheckedWriter
{
    private const int KeptEvents = 100;

    private static readonly PersistenceKeys s_keys = new("actorquorum");

    // Sure is the acknowledged sequence number. Maybe is the number that holds if the pending request has taken effect.
    private (long Sure, long Maybe) _highest;
    private (long Sure, long Maybe) _deleted;

    public async Task WriteAsync(QuorumStore store, CancellationToken cancellationToken)
    {
        if (_highest.Sure - _deleted.Sure > 2 * KeptEvents)
        {
            _deleted.Maybe = _highest.Sure - KeptEvents;
            await new IdDeleter(JournalRouter.ForOneCluster(store, s_keys), id, actor: null)
                .DeleteAsync(_deleted.Maybe, mayExceed: null, cancellationToken);
            cancellationToken.ThrowIfCancellationRequested();
            _deleted.Sure = _deleted.Maybe;
            return;
        }

        var events = Enumerable.Range(1, random.Next(1, 6))
            .Select(i => new StoredEvent(_highest.Sure + i, 0, "", "", ["tag"], new(4, "", CreatePayload(_highest.Sure + i)))).ToArray();
        var write = new RecordWrite(id, _highest.Sure, cancellationToken);
        write.Add(events, events.Sum(next => next.Payload.Bytes.Length));
        _highest.Maybe = events[^1].SequenceNr;
        await new RecordCommitter(store, s_keys).CommitAsync([write]).WaitAsync(cancellationToken);
        await write.Task;
        cancellationToken.ThrowIfCancellationRequested();
        _highest.Sure = _highest.Maybe;
    }

    public async Task VerifyAsync(QuorumStore store)
    {
        var reader = new EventReader(new(store), s_keys);
        var (highest, _) = await reader.ReadHighestAsync(KeyName.Of(id), default);
        if (highest != _highest.Sure && highest != _highest.Maybe)
            throw new BrokenPromiseException($"the events of {id} end at {highest}, but {_highest.Sure} was acknowledged");
        var events = await reader.ReadAsync(KeyName.Of(id), 1, long.MaxValue, default).SelectMany(page => page).ToListAsync();
        var deleted = highest - events.Count;
        var isWhole = events.Index().All(next => next.Item.SequenceNr == deleted + next.Index + 1
            && next.Item.Payload.Bytes.AsSpan().SequenceEqual(CreatePayload(next.Item.SequenceNr)));
        if (!isWhole || deleted < _deleted.Sure || deleted > _deleted.Maybe)
            throw new BrokenPromiseException($"{id} should have the events {_deleted.Sure + 1} to {highest}, but has {events.Count}");
        if (highest > 0 && await reader.FindOffsetAsync(KeyName.Of(id), highest) is null)
            throw new BrokenPromiseException($"event {highest} of {id} has no index entry");
        (_highest, _deleted) = ((highest, highest), (deleted, deleted));
    }

    private static byte[] CreatePayload(long sequenceNr) => [.. Enumerable.Repeat((byte)sequenceNr, (int)(sequenceNr * 37 % 900))];
}
