using ActorQuorum.Locks;
using ActorQuorum.Stores;

namespace ActorQuorum.Proofs.SickMinorities;

/// <summary>
/// A probe client that measures availability by sending one request of each kind: put, get, watch, lock and delete.
/// <see cref="DegradedMinorityRun"/> and its counterpart with real processes both use it.
/// </summary>
internal sealed class AvailabilityProbeClient(string name, QuorumStore store, TimeProvider time, int valueBytes)
{
    private const int Keys = 16;

    private int _rounds;

    public QuorumLocks CreateLocks() => new(store, new() { TimeToLive = TimeSpan.FromSeconds(10), Holder = name, Time = time });

    /// <summary>
    /// Sends one request of each kind. Returns null if all succeed within <paramref name="maxTime"/>, or else a description of the first
    /// failure.
    /// </summary>
    public async Task<string?> TryRoundAsync(TimeSpan maxTime)
    {
        using var timeout = new CancellationTokenSource(maxTime, time);
        var token = timeout.Token;
        var key = $"{name}/{++_rounds % Keys}";
        var value = $"{_rounds}".PadRight(valueBytes);
        var step = "put";
        try
        {
            await store.PutAsync(key, value, cancellationToken: token);
            step = "put into a journal";
            await store.PutAsync($"akka-persistence/{key}", "event", cancellationToken: token);
            step = "get";
            if (await store.GetAsync(key, cancellationToken: token) is not { } found) return "a get misses the put before it";
            step = "watch";
            await using (var changes = store.WatchAsync(StoreRange.Of(key), found.ModRevision, token).GetAsyncEnumerator(token))
                await changes.MoveNextAsync();

            // A lock exercises leases and transactions, and its release exercises a delete.
            step = "lock";
            await using var locks = CreateLocks();
            await using var held = await locks.AcquireAsync($"{name}-{_rounds}", token);
            step = "delete";
            await store.DeleteAsync($"{name}/{(_rounds + 1) % Keys}", cancellationToken: token);
            return null;
        }
        catch (Exception failure) when (failure is QuorumException or OperationCanceledException)
        {
            return $"a {step} of {name} fails: {failure.Message}";
        }
    }
}
