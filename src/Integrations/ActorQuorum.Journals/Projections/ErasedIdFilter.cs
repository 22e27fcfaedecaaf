using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Journal;
using Google.Protobuf;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Records which persistence IDs were erased (permanently removed) from one cluster since a projection began its read model. An import of
/// an export file consults it, because importing erased events would deliver events that the read model may already contain. Like a Bloom
/// filter, it can report false positives.
/// </summary>
/// <remarks>
/// Each erasure stores a key for each projection, with a hash of the ID. The key's value is the ID's <see cref="HistorySignature"/>, by
/// which an import also recognizes the events under another ID. The cluster counts erasures by itself before that key is stored, so a
/// missing key is always noticed, for example after an interruption or an erasure by an older tool. The filter is then incomplete, and any
/// ID may have been erased. The same holds after a restore from backup, because the IDs that it lost are unknown, and after a repair, which
/// can change any event.
/// <para>A projection's registration is its state as each cluster of the journal stores it. The registration's slot says which events the
/// projection still needs. A part (<c>JournalPart</c>) is the client for one cluster of the journal, which can span several.</para>
/// </remarks>
internal sealed class ErasedIdFilter(HashSet<int> idHashes, HashSet<int> lastWriters, HashSet<long> eventHashes, bool isComplete)
{
    private const char KeyKind = 'f';
    private const int FirstPageKeys = 256;

    /// <summary>Limits a key's value to 32 KiB. The erasure of an ID with more writers stores no key.</summary>
    private const int MaxHashes = 4096;

    /// <summary>
    /// A key ends with five numbers: the generation, the hash of the ID, the writers of its last event and its last deleted event, and a
    /// hash of the key's value, so that erasing other events of the same ID does not overwrite that value.
    /// </summary>
    private const int SuffixNumbers = 5;

    /// <summary>Records an erasure that has just begun. <paramref name="record"/> is the ID's record from before it began.</summary>
    public static async Task AddAsync(JournalPart part, KeyName id, KeyValue record, CancellationToken cancellationToken)
    {
        var pages = new EventReader(new(part.NonUrgent), part.Keys).ReadAsync(id, 1, long.MaxValue, cancellationToken);
        var signature = new HistorySignature();
        await foreach (var page in pages.AnyContext()) page.ForEach(signature.Add);
        var hashes = signature.Hashes.ToList();
        if (hashes.Count > MaxHashes) return;
        var value = new byte[hashes.Count * sizeof(long)];
        foreach (var (i, hash) in hashes.Index()) BinaryPrimitives.WriteInt64BigEndian(value.AsSpan(i * sizeof(long)), hash);

        List<RequestOp> puts = [];
        foreach (var registration in await ProjectionRegistration.ListAsync(part, cancellationToken).AnyContext())
        {
            int[] numbers = [GetGeneration(registration), Hash(id.Span), .. FindLastWriters(record), Hash(value)];
            var suffix = new byte[SuffixNumbers * sizeof(int)];
            foreach (var (i, number) in numbers.Index()) BinaryPrimitives.WriteInt32BigEndian(suffix.AsSpan(i * sizeof(int)), number);
            puts.Add(Txn.Put(ByteString.CopyFrom([.. GetRange(registration).Start.Span, .. suffix]), ByteString.CopyFrom(value)));
        }

        try
        {
            // The cluster has counted the erasure if the record existed when it began, which is certain if the record is still the same.
            var isSameRecord = Txn.CreatedAt(record.Key, record.CreateRevision);
            var txn = new TxnRequest { Compare = { isSameRecord }, Success = { Txn.NestIfNeeded(puts) } };
            await part.NonUrgent.CommitAsync(txn, cancellationToken).AnyContext();
        }
        catch (QuorumException e) when (e.Error == QuorumError.NoSpace)
        {
            // A full journal must not prevent an erasure.
        }
    }

    public static Task ClearAsync(ProjectionRegistration registration, CancellationToken cancellationToken) =>
        registration.Part.NonUrgent.CommitAsync(new TxnRequest { Success = { Txn.Delete(GetRange(registration)) } }, cancellationToken);

    public static async Task<ErasedIdFilter> ReadAsync(ProjectionRegistration registration, CancellationToken cancellationToken)
    {
        HashSet<int> idHashes = [];
        HashSet<int> lastWriters = [];
        HashSet<long> eventHashes = [];

        // Count the erasures that the filter knows of: those before the read model began (its Origin), plus one for each write of a hash
        // key, which that key's version counts. The filter is complete if the total reaches the cluster's own count, and no restore has
        // changed the Raft cluster ID.
        var erasures = registration.Origin.Erasures;
        var reader = new StoreReader(registration.Part.NonUrgent);
        await foreach (var page in reader.ReadPagesAsync(GetRange(registration), FirstPageKeys, cancellationToken).AnyContext())
        {
            foreach (var entry in page)
            {
                if (ReadNumber(entry, 0) != GetGeneration(registration)) continue;
                idHashes.Add(ReadNumber(entry, 1));
                lastWriters.UnionWith([ReadNumber(entry, 2), ReadNumber(entry, 3)]);
                for (var rest = entry.Value.Span; rest.Length >= sizeof(long); rest = rest[sizeof(long)..])
                    eventHashes.Add(BinaryPrimitives.ReadInt64BigEndian(rest));
                erasures += entry.Version;
            }
        }

        var isComplete = registration.Origin.RaftId == registration.RaftId && erasures >= registration.Counters.Erasures;
        return new(idHashes, lastWriters, eventHashes, isComplete);
    }

    /// <summary>Whether the ID may have been erased or lost, which is true of every ID if the filter is incomplete.</summary>
    public bool MayContain(string persistenceId) => !isComplete || idHashes.Contains(Hash(KeyName.Of(persistenceId).Span));

    /// <summary>Whether the events may have been erased or lost, under their own ID or under another one.</summary>
    public bool MayContain(NewEvents events) => MayContain(events.Id)
        || (events.Signature is { } signature && (lastWriters.Overlaps(signature.Writers) || eventHashes.Overlaps(signature.Hashes)));

    /// <summary>Distinguishes the hashes from before the last rebuild, which an older tool does not delete.</summary>
    private static int GetGeneration(ProjectionRegistration registration) => (int)(registration.Origin.Erasures & int.MaxValue);

    private static int ReadNumber(KeyValue entry, int index) =>
        BinaryPrimitives.ReadInt32BigEndian(entry.Key.Span[^((SuffixNumbers - index) * sizeof(int))..]);

    /// <summary>Returns the writers of the ID's last event and of its last deleted event, or zeros for a corrupt record.</summary>
    private static int[] FindLastWriters(KeyValue record)
    {
        try
        {
            var decoded = IdRecord.Decode(record);
            return [decoded.Writer, decoded.DeletedWriter];
        }
        catch (InvalidDataException)
        {
            return [0, 0];
        }
    }

    private static int Hash(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt32BigEndian(SHA256.HashData(bytes));

    private static KeyInterval GetRange(ProjectionRegistration registration) =>
        PersistenceKeys.WithPrefix(registration.Part.Keys.Key(KeyKind, registration.Keys.Name.Span));
}
