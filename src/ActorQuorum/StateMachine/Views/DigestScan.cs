using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Views;

/// <summary>
/// Computes the hash with which members check that their states have not diverged, in steps that can run on any thread. It covers the users
/// and roles, the last checkpointed checksum of the deduplication tables, and the keys with their readable versions up to
/// <paramref name="revision"/>. Members with the same feature level, compaction revision, auth version and checkpoint get the same hash,
/// even if <paramref name="view"/> is at a later revision.
/// </summary>
internal sealed class DigestScan(KeyValueView view, long revision) : IDisposable
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly IEnumerator<KeyVersion> _keys = view.Keys.Versions().GetEnumerator();
    private readonly IDisposable? _pin = view.Index.Older.Pin();
    private bool _hasFailed;

    public long HashedBytes { get; private set; }

    private KeyHasher Hasher => field ??= new(_hash.AppendData, view.Watermark, revision) { UsesChecksums = true };

    /// <summary>Hashes the next batch of keys. Returns false when all keys have been hashed.</summary>
    public bool Advance(long budgetBytes)
    {
        try
        {
            for (var end = HashedBytes + budgetBytes; HashedBytes < end; HashedBytes += Hasher.Add(_keys.Current))
                if (!_keys.MoveNext())
                    return false;
        }
        catch (ValueUnavailableException)
        {
            _hasFailed = true;
        }

        return !_hasFailed;
    }

    /// <summary>Returns the hash, or null if a compaction dropped versions in the meantime or an SSTable could not be read.</summary>
    public ulong? Finish()
    {
        Hasher.Complete();

        // From this level on, a login can set the key for tokens without changing the auth version, so members may differ in it briefly.
        _hash.AppendData((view.Level >= FeatureLevel.PrivateTokenKey ? view.Auth.WithTokenKey(default) : view.Auth).Encode());
        var hash = BinaryPrimitives.ReadUInt64LittleEndian(_hash.GetHashAndReset()) ^ view.Writes.CheckpointChecksum;
        return _hasFailed || view.MayLackVersions ? null : hash;
    }

    public void Dispose()
    {
        _hash.Dispose();
        _keys.Dispose();
        _pin?.Dispose();
    }
}
