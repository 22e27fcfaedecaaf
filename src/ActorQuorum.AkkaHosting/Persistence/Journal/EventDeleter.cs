using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.AkkaHosting.Persistence.Layout;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;

namespace ActorQuorum.AkkaHosting.Persistence.Journal;

/// <summary>Deletes events together with their index entries, oldest first. An interrupted delete can be repeated.</summary>
internal sealed class EventDeleter(QuorumStore store, PersistenceKeys keys)
{
    private const int FirstPageRecords = 32;
    private const int MaxTrimAttempts = 10;

    private readonly StoreReader _reader = new(store);

    public async Task DeleteAsync(KeyName id, long to, CancellationToken cancellationToken)
    {
        // Events that are stored during the delete must stay.
        to = Math.Min(to, Head.Decode((await _reader.GetAsync(keys.Head(id), cancellationToken).ConfigureAwait(false)).Entry));
        if (to <= 0) return;
        List<RequestOp> deletes = [];
        await foreach (var page in _reader.ReadPagesAsync(keys.Records(id, 0), FirstPageRecords, cancellationToken).ConfigureAwait(false))
        {
            foreach (var entry in page)
            {
                var record = EventRecord.Decode(entry);
                if (record.LastSequenceNr > to)
                {
                    await FlushAsync(deletes, cancellationToken).ConfigureAwait(false);
                    await TrimAsync(id, entry, to, cancellationToken).ConfigureAwait(false);
                    return;
                }

                RequestOp[] own =
                [
                    Txn.Delete(entry.Key),
                    Txn.Delete(PersistenceKeys.IndexKey(keys.AllIndex, record.Epoch, id, record.LastSequenceNr)),
                    .. DeleteTags(id, record, record.GetTags()),
                ];
                if (deletes.Count + own.Length > Txn.MaxFlatOperations) await FlushAsync(deletes, cancellationToken).ConfigureAwait(false);
                deletes.AddRange(own);
            }
        }

        await FlushAsync(deletes, cancellationToken).ConfigureAwait(false);
    }

    private IEnumerable<RequestOp> DeleteTags(KeyName id, EventRecord record, IEnumerable<string> tags) =>
        tags.Select(tag => Txn.Delete(PersistenceKeys.IndexKey(keys.TagIndex(tag), record.Epoch, id, record.LastSequenceNr)));

    private async Task FlushAsync(List<RequestOp> deletes, CancellationToken cancellationToken)
    {
        if (deletes.Count == 0) return;
        await store.CommitAsync(new TxnRequest { Success = { Txn.Fit(deletes) } }, cancellationToken).ConfigureAwait(false);
        deletes.Clear();
    }

    /// <summary>Rewrites a record without its first events. The others keep their offsets, which count back from the last one.</summary>
    private async Task TrimAsync(KeyName id, KeyValue entry, long to, CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < MaxTrimAttempts; attempt++)
        {
            var record = EventRecord.Decode(entry);
            if (record.Events[0].SequenceNr > to) return;
            var rest = record with { Events = [.. record.Events.Where(next => next.SequenceNr > to)] };
            var tagDeletes = DeleteTags(id, record, record.GetTags().Except(rest.GetTags()));
            var txn = new TxnRequest
            {
                Compare = { Txn.ModifiedAt(entry.Key, entry.ModRevision) },
                Success = { Txn.Fit([Txn.Put(entry.Key, rest.Encode()), .. tagDeletes]) },
            };
            if ((await store.CommitAsync(txn, cancellationToken).ConfigureAwait(false)).Response.Succeeded) return;
            if ((await _reader.GetAsync(entry.Key, cancellationToken).ConfigureAwait(false)).Entry is not { } changed) return;
            entry = changed;
        }

        throw new QuorumException(QuorumError.Overloaded, "other deletes keep changing the same events. Repeat the delete");
    }
}
