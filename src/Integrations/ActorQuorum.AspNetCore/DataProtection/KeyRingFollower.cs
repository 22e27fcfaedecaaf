using ActorQuorum.Scheduling;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.AspNetCore.DataProtection;

/// <summary>
/// A background service that watches the Data Protection key ring in the store, and makes this replica reload it when another replica has
/// added or revoked a key.
/// </summary>
internal sealed class KeyRingFollower(
    QuorumXmlRepository repository, IKeyManager keys, IKeyRingProvider ring, ILogger<KeyRingFollower> log) : BackgroundService
{
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(20);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (keys is not FollowingKeyManager manager) return;
        object? known = null;
        await foreach (var state in repository.Copy.FollowAsync(stoppingToken).ConfigureAwait(false))
        {
            // Skip states in which the cached keys are not loaded yet, or have not changed.
            if (state.Revision == 0 || state.Entries == known) continue;
            known = state.Entries;
            try
            {
                manager.ExpireCache();

                // Trigger the reload here, so that no user request gets the old key ring. A call after the expiry can return the cached
                // ring, or merely start the reload, so poll until the reload has begun.
                for (ring.GetCurrentKeyRing(); !manager.HasReloaded; ring.GetCurrentKeyRing())
                    await Task.Delay(s_pause, Scheduler.Time, stoppingToken).ConfigureAwait(false);
            }
            catch (Exception error) when (!stoppingToken.IsCancellationRequested)
            {
                // Data Protection retries the next time that it is used.
                manager.ExpireCache();
                log.LogWarning(error, "Cannot read the changed key ring");
            }
        }
    }
}
