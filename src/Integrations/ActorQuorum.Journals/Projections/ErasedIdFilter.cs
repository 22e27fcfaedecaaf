using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Journal;
using Google.Protobuf;

namespace ActorQuorum.Journals.Projections;

/// <summary>The events with one tag that an import would add to a persistence ID.</summary>
/// <param name="Id">The persistence ID.</param>
/// <param name="Tag">The tag, or null for all events of the ID.</param>
/// <param name="LastHash">The <see cref="ErasedIdFilter.Hash(StoredEvent)"/> of the last of these events, if it is known.</param>
internal readonly record struct NewEvents(string Id, string? Tag, long? LastHash = null);

/// <summary>
/// Records which persistence IDs were erased (permanently removed) from one cluster since a projection began its read model. An import of
/// an export file consults it, because importing erased events would deliver events that the read model may already contain. Like a Bloom
/// filter, it can report false positives.
/// </summary>
/// <remarks>
/// Each erasure stores a key for each projection, with a hash of the ID and a hash of its last event, by which an import also recognizes
/// the events under another ID. The cluster counts erasures by itself before that key is stored, so a missing key is always noticed, for
/// example after an interruption or an erasure by an older tool. The filter is then incomplete, and any ID may have been erased. The same
/// holds after a restore from backup, because the IDs that it lost are unknown, and after a repair, which can change any event.
/// <para>A projection's registration is its state as each cluster of the journal stores it. The registration's slot says which events the
/// projection still needs. A part (<c>JournalPart</c>) is the client for one cluster of the journal, which can span several.</para>
/// </remarks>
internal sealed class ErasedIdFilter(HashSet<int> idHashes, HashSet<long> eventHashes, bool isComplete)
{
    private const char KeyKind = 'f';
    private const int FirstPageKeys = 256;

    /// <summary>A key ends with the generation, the hash of the ID, and the hash of the last event.</summary>
    private const int SuffixBytes = sizeof(int) + sizeof(int) + sizeof(long);

    /// <summary>Identifies an event by its writer and its time, which survive a change of its ID, sequence number or payload.</summary>
    public static long Hash(StoredEvent stored) => BinaryPrimitives.ReadInt64BigEndian(
        SHA256.HashData(Encoding.UTF8.GetBytes(FormattableString.Invariant($"{stored.WriterGuid} {stored.Timestamp}"))));

    /// <summary>Records an erasure that has just begun. <paramref name="last"/> is the last event that the projection selects.</summary>
    public static async Task AddAsync(
        ProjectionRegistration registration, KeyName id, StoredEvent? last, CancellationToken cancellationToken)
    {
        var suffix = new byte[SuffixBytes];
        BinaryPrimitives.WriteInt32BigEndian(suffix, GetGeneration(registration));
        BinaryPrimitives.WriteInt32BigEndian(suffix.AsSpan(sizeof(int)), Hash(id));
        BinaryPrimitives.WriteInt64BigEndian(suffix.AsSpan(^sizeof(long)), last is null ? 0 : Hash(last));
        var put = Txn.Put(ByteString.CopyFrom([.. GetRange(registration).Start.Span, .. suffix]), PackedWriter.Empty);
        try
        {
            // The cluster does not count the erasure of an unknown ID, whose record that erasure has only just created.
            var txn = new TxnRequest { Compare = { Txn.WasOverwritten(registration.Part.Keys.Head(id)) }, Success = { put } };
            await registration.Part.NonUrgent.CommitAsync(txn, cancellationToken).AnyContext();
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
                var suffix = entry.Key.Span[^SuffixBytes..];
                if (BinaryPrimitives.ReadInt32BigEndian(suffix) != GetGeneration(registration)) continue;
                idHashes.Add(BinaryPrimitives.ReadInt32BigEndian(suffix[sizeof(int)..]));
                eventHashes.Add(BinaryPrimitives.ReadInt64BigEndian(suffix[^sizeof(long)..]));
                erasures += entry.Version;
            }
        }

        return new(idHashes, eventHashes, registration.Origin.RaftId == registration.RaftId && erasures >= registration.Counters.Erasures);
    }

    /// <summary>Whether the ID may have been erased or lost, which is true of every ID if the filter is incomplete.</summary>
    public bool MayContain(string persistenceId) => !isComplete || idHashes.Contains(Hash(KeyName.Of(persistenceId)));

    /// <summary>Whether the events may have been erased or lost, under their own ID or under another one.</summary>
    public bool MayContain(NewEvents events) => MayContain(events.Id) || (events.LastHash is { } hash && eventHashes.Contains(hash));

    /// <summary>Distinguishes the hashes from before the last rebuild, which an older tool does not delete.</summary>
    private static int GetGeneration(ProjectionRegistration registration) => (int)(registration.Origin.Erasures & int.MaxValue);

    private static int Hash(KeyName id) => BinaryPrimitives.ReadInt32BigEndian(SHA256.HashData(id.Span));

    private static KeyInterval GetRange(ProjectionRegistration registration) =>
        PersistenceKeys.WithPrefix(registration.Part.Keys.Key(KeyKind, registration.Keys.Name.Span));
}
