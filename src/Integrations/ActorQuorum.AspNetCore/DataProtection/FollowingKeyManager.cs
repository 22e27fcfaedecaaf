using System.Collections.Concurrent;
using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.AspNetCore.DataProtection;

/// <summary>
/// Decorates Data Protection's key manager so that <see cref="KeyRingFollower"/> can invalidate the cached key ring when another replica
/// adds or revokes a key. Data Protection would otherwise keep its cache for up to a day.
/// </summary>
internal sealed class FollowingKeyManager(IKeyManager inner, ILogger<FollowingKeyManager> log) : IKeyManager, IDisposable
{
    private readonly ConcurrentDictionary<Guid, bool> _unreadable = [];
    private volatile CancellationTokenSource _cache = new();
    private volatile CancellationTokenSource? _lastRead;

    /// <summary>Whether Data Protection has begun to reload the key ring since the cache last expired.</summary>
    public bool HasReloaded => _lastRead == _cache;

    /// <summary>
    /// Invalidates the cached key ring. The old token source is not disposed, because cached key rings still use its token.
    /// </summary>
    public void ExpireCache() => Interlocked.Exchange(ref _cache, new()).Cancel();

    public CancellationToken GetCacheExpirationToken() => (_lastRead = _cache).Token;

    public void Dispose() => ExpireCache();

    /// <summary>
    /// Returns the keys, but hides those that this replica cannot decrypt and that are newer than its newest usable key. If Data Protection
    /// saw such a key, it would create a replacement. A replica with a different certificate could not decrypt the replacement and would
    /// create another one, endlessly.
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
        catch (Exception)
        {
            // Data protection decides what the failure of a key vault means.
            return true;
        }
    }
}
