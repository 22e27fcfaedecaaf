using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Journal;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Records which persistence IDs were erased (permanently removed) from one cluster since a projection began its read model. An import of
/// an export file consults it, because importing an erased ID would deliver events that the read model may already contain. Like a Bloom
/// filter, it can report false positives.
/// </summary>
/// <remarks>
/// Before each erasure, a 32-bit hash of the ID is stored as a key for each projection. The cluster also counts erasures by itself, so a
/// missing hash is noticed, for example after an erasure by an older tool. The filter is then incomplete, and any ID may have been erased.
/// The same holds after a restore from backup, because the IDs that it lost are unknown, and after a repair, which can change an ID.
/// <para>A projection's registration is its state as each cluster of the journal stores it. The registration's slot says which events the
/// projection still needs. A part (<c>JournalPart</c>) is the client for one cluster of the journal, which can span several.</para>
/// </remarks>
internal sealed class ErasedIdFilter(HashSet<long> hashes, bool isComplete)
{
    private const char KeyKind = 'f';
    private const int FirstPageKeys = 256;
    private const int HashBits = 32;

    public static async Task AddAsync(ProjectionRegistration registration, KeyName id, CancellationToken cancellationToken)
    {
        var number = (GetGeneration(registration) << HashBits) | Hash(id);
        var put = Txn.Put(registration.Part.Keys.Key(KeyKind, registration.Keys.Name.Span, number), PackedWriter.Empty);
        try
        {
            // Store the hash only if the ID exists, because the cluster does not count the erasure of an unknown ID either.
            var txn = new TxnRequest { Compare = { Txn.Exists(registration.Part.Keys.Head(id)) }, Success = { put } };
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
        HashSet<long> hashes = [];

        // Count the erasures that the filter knows of: those before the read model began (its Origin), plus one for each write of a hash
        // key, which that key's version counts. The filter is complete if the total reaches the cluster's own count, and no restore has
        // changed the Raft cluster ID.
        var erasures = registration.Origin.Erasures;
        var reader = new StoreReader(registration.Part.NonUrgent);
        await foreach (var page in reader.ReadPagesAsync(GetRange(registration), FirstPageKeys, cancellationToken).AnyContext())
        {
            foreach (var entry in page)
            {
                // The number is at the end of the key, where other keys have a sequence number.
                var number = PersistenceKeys.GetSequenceNr(entry.Key);
                if (number >> HashBits != GetGeneration(registration)) continue;
                hashes.Add((uint)number);
                erasures += entry.Version;
            }
        }

        return new(hashes, registration.Origin.RaftId == registration.RaftId && erasures >= registration.Counters.Erasures);
    }

    /// <summary>Whether the ID may have been erased or lost, which is true of every ID if the filter is incomplete.</summary>
    public bool MayContain(string persistenceId) => !isComplete || hashes.Contains(Hash(KeyName.Of(persistenceId)));

    /// <summary>Distinguishes the hashes from before the last rebuild, which an older tool does not delete.</summary>
    private static long GetGeneration(ProjectionRegistration registration) => registration.Origin.Erasures & int.MaxValue;

    private static long Hash(KeyName id) => BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(id.Span));

    private static KeyInterval GetRange(ProjectionRegistration registration) =>
        PersistenceKeys.WithPrefix(registration.Part.Keys.Key(KeyKind, registration.Keys.Name.Span));
}
