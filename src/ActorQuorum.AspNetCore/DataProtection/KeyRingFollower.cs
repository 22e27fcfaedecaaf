using ActorQuorum.Scheduling;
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
                manager.ExpireCache();

                // A use of an expired ring takes an earlier result, or only begins to read the new one. That must not be a user's request.
                for (ring.GetCurrentKeyRing(); !manager.IsRead; ring.GetCurrentKeyRing())
                    await Task.Delay(s_pause, Scheduler.Time, stoppingToken).ConfigureAwait(false);
            }
            catch (Exception error) when (!stoppingToken.IsCancellationRequested)
            {
                // Data protection tries again at its next use.
                manager.ExpireCache();
                log.LogWarning(error, "Cannot read the changed key ring");
            }
        }
    }
}
