using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Journal;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Tells an import whether a read model may contain events of a persistence ID that one cluster no longer has. Before each erasure, a
/// 32-bit hash of the ID is stored for each projection. The state machine counts erasures independently, so a missing hash is noticed,
/// for example after an older tool's erasure. The filter is incomplete then, as it is after a restore, whose lost IDs are unknown.
/// </summary>
internal sealed class ErasedIdFilter(HashSet<long> hashes, bool isComplete)
{
    private const char Letter = 'f';
    private const int FirstPageKeys = 256;

    public static async Task AddAsync(ProjectionRegistration stored, KeyName id, CancellationToken cancellationToken)
    {
        var put = Txn.Put(stored.Part.Keys.Key(Letter, stored.Keys.Name.Span, Hash(id)), PackedWriter.Empty);
        try
        {
            // The state machine does not count the erasure of an unknown ID either.
            var txn = new TxnRequest { Compare = { Txn.Exists(stored.Part.Keys.Head(id)) }, Success = { put } };
            await stored.Part.NonUrgent.CommitAsync(txn, cancellationToken).AnyContext();
        }
        catch (QuorumException e) when (e.Error == QuorumError.NoSpace)
        {
            // A full journal must not prevent an erasure.
        }
    }

    public static Task ClearAsync(ProjectionRegistration stored, CancellationToken cancellationToken) =>
        stored.Part.NonUrgent.CommitAsync(new TxnRequest { Success = { Txn.Delete(GetRange(stored)) } }, cancellationToken);

    public static async Task<ErasedIdFilter> ReadAsync(ProjectionRegistration stored, CancellationToken cancellationToken)
    {
        HashSet<long> hashes = [];
        var erasures = stored.Begun.Erasures;
        var reader = new StoreReader(stored.Part.NonUrgent);
        await foreach (var page in reader.ReadPagesAsync(GetRange(stored), FirstPageKeys, cancellationToken).AnyContext())
        {
            hashes.UnionWith(page.Select(entry => PersistenceKeys.GetSequenceNr(entry.Key)));
            erasures += page.Sum(entry => entry.Version);
        }

        return new(hashes, stored.Begun.RaftId == stored.RaftId && erasures >= stored.Account.Erasures);
    }

    public bool MayContain(string persistenceId) => !isComplete || Contains(persistenceId);

    public bool Contains(string persistenceId) => hashes.Contains(Hash(KeyName.Of(persistenceId)));

    private static long Hash(KeyName id) => BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(id.Span));

    private static KeyInterval GetRange(ProjectionRegistration stored) =>
        PersistenceKeys.WithPrefix(stored.Part.Keys.Key(Letter, stored.Keys.Name.Span));
}
