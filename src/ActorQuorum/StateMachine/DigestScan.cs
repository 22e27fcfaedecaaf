using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorQuorum.StateMachine.Index;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Incrementally hashes the users, the roles, the seal of the past writes, and the keys with their readable versions up to
/// <paramref name="revision"/>. Members with the same compacted revision, auth version and seal index get the same hash, even if
/// <paramref name="view"/> is at a later revision. The steps can run on any thread.
/// </summary>
internal sealed class DigestScan(KeyValueView view, long revision) : IDisposable
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly IEnumerator<IndexSlot> _keys = view.Index.All().GetEnumerator();

    public long HashedBytes { get; private set; }

    /// <summary>Hashes the next batch of keys. Returns false when all keys have been hashed.</summary>
    public bool Advance(long budgetBytes)
    {
        for (var end = HashedBytes + budgetBytes; HashedBytes < end;)
        {
            if (!_keys.MoveNext()) return false;
            HashedBytes += ContentDigest.Add(_hash, _keys.Current, view.Compacted, revision, usesChecksums: true);
        }

        return true;
    }

    /// <summary>Returns the hash, or null if a compaction dropped versions in the meantime.</summary>
    public ulong? Finish()
    {
        _hash.AppendData(view.Auth.Encode());
        var hash = BinaryPrimitives.ReadUInt64LittleEndian(_hash.GetHashAndReset()) ^ view.Writes.Seal;
        return view.WasCompactedSince ? null : hash;
    }

    public void Dispose()
    {
        _hash.Dispose();
        _keys.Dispose();
    }
}
