using Microsoft.AspNetCore.DataProtection.KeyManagement;

namespace ActorQuorum.AspNetCore.DataProtection;

/// <summary>Lets another replica's change end the cache of the key ring. Data protection would keep it for up to a day.</summary>
internal sealed class FollowingKeyManager(IKeyManager inner) : IKeyManager, IDisposable
{
    private volatile CancellationTokenSource _cache = new();
    private volatile CancellationTokenSource? _lastRead;

    /// <summary>Whether data protection has begun to read the ring since the cache last expired.</summary>
    public bool IsRead => _lastRead == _cache;

    /// <summary>The sources are not disposed, because cached rings still use their tokens.</summary>
    public void ExpireCache() => Interlocked.Exchange(ref _cache, new()).Cancel();

    public CancellationToken GetCacheExpirationToken() => (_lastRead = _cache).Token;

    public void Dispose() => ExpireCache();

    public IReadOnlyCollection<IKey> GetAllKeys() => inner.GetAllKeys();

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
}
