using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.AspNetCore.DataProtection;

/// <summary>Makes this replica read the key ring again when another one has added or revoked a key.</summary>
internal sealed class KeyRingFollower(
    QuorumXmlRepository repository, IKeyManager keys, IKeyRingProvider ring, ILogger<KeyRingFollower> log) : BackgroundService
{
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(20);

    private HashSet<(Guid Id, bool IsRevoked)>? _known;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (keys is not FollowingKeyManager manager) return;
        object? known = null;
        await foreach (var state in repository.Copy.FollowAsync(stoppingToken).ConfigureAwait(false))
        {
            if (state.Revision == 0 || state.Entries == known) continue;
            known = state.Entries;
            try
            {
                if (HasOnlyAddedUnreadableKeys()) continue;
                manager.ExpireCache();

                // A use of an expired ring takes an earlier result, or only begins to read the new one. That must not be a user's request.
                for (ring.GetCurrentKeyRing(); !manager.IsRead; ring.GetCurrentKeyRing())
                    await Task.Delay(s_pause, stoppingToken).ConfigureAwait(false);
            }
            catch (Exception error) when (!stoppingToken.IsCancellationRequested)
            {
                // Data protection tries again at its next use.
                manager.ExpireCache();
                log.LogWarning(error, "Cannot read the changed key ring");
            }
        }
    }

    /// <summary>Data protection would answer such a key with a new one of its own, and so would the other replica, without end.</summary>
    internal bool HasOnlyAddedUnreadableKeys()
    {
        var all = keys.GetAllKeys();
        var before = _known;
        _known = [.. all.Select(key => (key.KeyId, key.IsRevoked))];
        if (before is null || !before.IsSubsetOf(_known)) return false;
        var added = all.Where(key => !before.Contains((key.KeyId, key.IsRevoked))).ToList();
        return added.Count > 0 && !added.Exists(CanRead);
    }

    private bool CanRead(IKey key)
    {
        try
        {
            return key.Descriptor is not null;
        }
        catch (CryptographicException)
        {
            log.LogWarning("Cannot decrypt the key {KeyId} of another replica. Give all replicas the same certificates", key.KeyId);
            return false;
        }
    }
}
