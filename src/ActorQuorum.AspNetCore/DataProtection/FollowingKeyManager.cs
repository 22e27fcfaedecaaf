using System.Collections.Concurrent;
using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.AspNetCore.DataProtection;

/// <summary>Lets another replica's change end the cache of the key ring. Data protection would keep it for up to a day.</summary>
internal sealed class FollowingKeyManager(IKeyManager inner, ILogger<FollowingKeyManager> log) : IKeyManager, IDisposable
{
    private readonly ConcurrentDictionary<Guid, bool> _unreadable = [];
    private volatile CancellationTokenSource _cache = new();
    private volatile CancellationTokenSource? _lastRead;

    /// <summary>Whether data protection has begun to read the ring since the cache last expired.</summary>
    public bool IsRead => _lastRead == _cache;

    /// <summary>The sources are not disposed, because cached rings still use their tokens.</summary>
    public void ExpireCache() => Interlocked.Exchange(ref _cache, new()).Cancel();

    public CancellationToken GetCacheExpirationToken() => (_lastRead = _cache).Token;

    public void Dispose() => ExpireCache();

    /// <summary>
    /// Leaves out the newest keys if only an older one can be decrypted. Data protection would answer such a key with a new one of its own,
    /// and so would the replica with the other certificate, without end.
    /// </summary>
    public IReadOnlyCollection<IKey> GetAllKeys()
    {
        var all = inner.GetAllKeys();
        var usable = all.Where(key => !key.IsRevoked).OrderByDescending(key => key.ActivationDate).ToList();
        var active = usable.FindIndex(key => key.ActivationDate <= DateTimeOffset.UtcNow && CanRead(key));
        return active <= 0 ? all : [.. all.Except(usable.Take(active).Where(key => !CanRead(key)))];
    }

    public IKey CreateNewKey(DateTimeOffset activationDate, DateTimeOffset expirationDate)
    {
        var key = inner.CreateNewKey(activationDate, expirationDate);
        ExpireCache();
        return key;
    }

    public void RevokeKey(Guid keyId, string? reason = null)
    {
        inner.RevokeKey(keyId, reason);
        ExpireCache();
    }

    public void RevokeAllKeys(DateTimeOffset revocationDate, string? reason = null)
    {
        inner.RevokeAllKeys(revocationDate, reason);
        ExpireCache();
    }

    private bool CanRead(IKey key)
    {
        try
        {
            return key.Descriptor is not null;
        }
        catch (CryptographicException)
        {
            if (_unreadable.TryAdd(key.KeyId, true))
                log.LogWarning("Cannot decrypt the key {KeyId} of another replica. Give all replicas the same certificates", key.KeyId);
            return false;
        }
#pragma warning disable CA1031 // Data protection decides what the failure of a key vault means.
        catch (Exception)
#pragma warning restore CA1031
        {
            return true;
        }
    }
}
