using System.Collections.Immutable;
using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;
using Akka.Actor;
using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Persistence.Journal;

/// <summary>
/// The write path of <see cref="QuorumJournal"/>. It serializes an actor's atomic writes, packs them into records (groups of events that
/// are stored together), and stores the records of each persistence ID in order. An atomic write is never split, and small writes share a
/// record.
/// </summary>
internal sealed class JournalWriter(ExtendedActorSystem system, JournalRouter router, PluginSettings settings)
{
    private readonly int _maxWriteBytes = settings.GetSize("max-write-size");
    private readonly PersistenceIdQueue _queue = new();

    public JournalRouter Router => router;

    public MultiClusterWriter Records { get; } = new(router, settings.Sharing);

    public TimeSpan CallTimeout { get; } = settings.CallTimeout;

    public SequenceGaps Gaps { get; } = new();

    public static JournalWriter Open(ExtendedActorSystem system, PluginSettings settings) =>
        new(system, PluginConnections.Of(system).GetRouter(settings.KeyPrefix), settings);

    public SerializedWrite Serialize(AtomicWrite write) => SerializedWrite.Create(system, write, _maxWriteBytes, router.Keys.Prefix.Length);

    /// <inheritdoc cref="PersistenceIdQueue.WaitAsync"/>
    public Task WaitAsync(string persistenceId) => _queue.WaitAsync(persistenceId);

    /// <summary>Stores a batch of atomic writes. Returns the reason for each rejected write, or null if none was rejected.</summary>
    /// <param name="messages">The writes of one persistence id.</param>
    /// <param name="requester">The actor that has sent them.</param>
    /// <param name="isImport">
    /// Whether the sender is not a persistent actor, in which case a new persistence ID may start at any sequence number.
    /// </param>
    /// <param name="cancellationToken">Once it is cancelled, the writes are no longer sent.</param>
    public Task<IImmutableList<Exception?>?> WriteAsync(
        IEnumerable<AtomicWrite> messages, IActorRef? requester, bool isImport, CancellationToken cancellationToken)
    {
        AtomicWrite[] writes = [.. messages];
        if (writes.Length == 0) return Task.FromResult<IImmutableList<Exception?>?>(null);
        var id = writes[0].PersistenceId;
        var writerGuid = ((IImmutableList<IPersistentRepresentation>)writes[0].Payload)[0].WriterGuid;
        if (!Array.TrueForAll(writes, write => write.PersistenceId == id))
            throw new NotSupportedException($"A batch of '{id}' contains events of another persistence ID. Send them separately.");
        SchedulingContext.Ambient?.Note($"persists '{id}' up to event {writes[^1].HighestSequenceNr}");
        var highest = Gaps.TakeStoredBefore(id, writerGuid, writes[0].LowestSequenceNr);

        List<RecordWrite> records = new(1);
        Exception?[]? rejections = null;
        for (var i = 0; i < writes.Length; i++)
        {
            try
            {
                var write = Serialize(writes[i]);
                if (records.Count == 0 || !Fits(records[^1], write)) records.Add(new(id, highest, cancellationToken));
                records[^1].Add(write.Events, write.SizeBytes);
                highest = writes[i].HighestSequenceNr;
            }
            catch (Exception e)
            {
                (rejections ??= new Exception?[writes.Length])[i] = e;
            }
        }

        // If the last write was rejected, the actor has still used up its sequence numbers. Record the gap, so that the actor's next write
        // is accepted.
        if (rejections?[^1] is not null) Gaps.Add(id, writerGuid, writes[^1].HighestSequenceNr + 1, highest);

        // Use the state from the actor's recovery (its incarnation), if it recovered from this journal.
        var actor = Incarnations.Find(requester, id) is { } known && known.Journal == router ? known : null;
        return _queue.RunAsync(id, () => StoreAsync(records, rejections, actor, isImport));
    }

    /// <summary>
    /// Whether a write can be added to a record without exceeding the size limit or the limit on tags, each of which takes one operation of
    /// the transaction.
    /// </summary>
    private bool Fits(RecordWrite record, SerializedWrite write) =>
        record.SizeBytes + write.SizeBytes <= Math.Min(_maxWriteBytes, WriteBatcher.MaxBatchBytes)
            && record.TagCount + (write.Tags?.Count ?? 0) <= Txn.MaxFlatOperations / 2;

    private async Task<IImmutableList<Exception?>?> StoreAsync(
        List<RecordWrite> records, Exception?[]? rejections, Incarnation? actor, bool isImport)
    {
        try
        {
            foreach (var record in records)
            {
                try
                {
                    await (actor?.WriteAsync(Records, record) ?? Records.WriteAsync(record)).ConfigureAwait(false);
                }
                catch (QuorumException) when (isImport && record == records[0] && record.ConflictingHead == 0)
                {
                    // The first record was rejected because it does not follow the ID's highest stored sequence number (ConflictingHead),
                    // which is 0 for a new ID. An import may start at any number, so write the record again as the ID's first.
                    await Records.WriteAsync(record.AsFirst()).ConfigureAwait(false);
                }
            }

            return rejections?.ToImmutableList();
        }
        catch (QuorumException e)
        {
            throw StoreFailure.Explain(e, "store the events", records[0].PersistenceId);
        }
    }
}
