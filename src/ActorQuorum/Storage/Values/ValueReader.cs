using ActorQuorum.Etcd;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Durability.Values;

/// <summary>Runs clients' reads of the store, so that no read blocks a shared thread on the disk or occupies it for long.</summary>
/// <remarks>
/// <list type="number">
/// <item>A read is first tried on the caller's thread, with disk access forbidden and a limit on its work.</item>
/// <item>If it misses the cache or exceeds the limit, it is run again on a reader thread of <see cref="ReadScheduler"/>.</item>
/// <item>If it meets a corrupt value, it waits for the repair from another member, and is retried.</item>
/// </list>
/// </remarks>
/// <param name="store">Null if all values are in memory.</param>
/// <param name="time">The node's clock.</param>
/// <param name="timeout">How long a read waits for corrupt values to be repaired.</param>
internal sealed class ValueReader(ValueStore? store, TimeProvider time, TimeSpan timeout)
{
    /// <summary>The threads for <see cref="RunBlockingAsync"/>.</summary>
    private readonly ReaderThreads _blockingThreads = new(ReadScheduler.DefaultLongSlots);

    /// <summary>A reader that runs each read on its caller's thread, for the deterministic simulator.</summary>
    public static ValueReader Direct { get; } = new(null, TimeProvider.System, TimeSpan.Zero) { Lanes = null };

    /// <summary>Schedules the reads that cannot run on their caller's thread. If null, every read runs on its caller's thread.</summary>
    public ReadScheduler? Lanes { get; init; } = new(time, ReadScheduler.DefaultLongSlots);

    /// <summary>Tries a read on this thread.</summary>
    /// <remarks>The read must meet the requirements of <see cref="DiskReads.TryReadFromCache"/>.</remarks>
    /// <returns>
    /// Null if the read needs the disk or is too long. <paramref name="steps"/> is then a lower bound for its amount of work.
    /// </returns>
    public static T? TryAtOnce<TState, T>(TState state, Func<TState, T> read, out long steps)
        where T : class
    {
        steps = 0;
        try
        {
            using var meter = ReadMeter.BeginShared();
            return DiskReads.TryReadFromCache(state, read);
        }
        catch (LongReadException tooLong)
        {
            steps = tooLong.Steps;
            return null;
        }
    }

    /// <inheritdoc cref="RetryAsync"/>
    /// <summary>Runs a read at once if it is short and its values are cached, and otherwise again on another thread.</summary>
    /// <remarks>The read must meet the requirements of <see cref="DiskReads.TryReadFromCache"/>.</remarks>
    public ValueTask<T> RunAsync<TState, T>(TState state, Func<TState, T> read, ReadSchedulingOptions scheduling)
        where T : class =>
        Lanes is null ? new(read(state))
        : TryAtOnce(state, read, out var steps) is { } result ? new(result)
        : new(RunOnThreadAsync(state, read, scheduling with { Steps = steps }));

    /// <summary>Runs a read, and retries it whenever a corrupt value that it needs has been repaired.</summary>
    /// <exception cref="ValueUnavailableException">A value has been compacted, or no member can supply it.</exception>
    /// <exception cref="QuorumException">A value was not repaired in time, or the key index is corrupt.</exception>
    public async Task<T> RetryAsync<T>(Func<Task<T>> read, CancellationToken cancellationToken)
    {
        var startedAt = time.GetTimestamp();
        while (true)
        {
            try
            {
                return await read().ConfigureAwait(false);
            }
            catch (ValueUnavailableException e) when (e is { Problem: ValueProblem.Corrupt, Value: null })
            {
                throw IndexCorruptError(e);
            }
            catch (ValueUnavailableException e) when (store is not null && e is { Problem: ValueProblem.Corrupt, Value: { } value })
            {
                var left = timeout - time.GetElapsedTime(startedAt);
                if (left <= TimeSpan.Zero || store.RepairQueue.Count == ValueRepairQueue.MaxCount) throw TimedOut(e);
                try
                {
                    // If the value is no longer queued, its repair has just succeeded or failed. The next read shows which.
                    var repair = store.RepairQueue.Find(value) ?? Task.FromResult(true);
                    if (!await repair.WaitAsync(left, time, cancellationToken).ConfigureAwait(false)) throw;
                }
                catch (TimeoutException)
                {
                    throw TimedOut(e);
                }
            }
        }
    }

    /// <summary>Runs long work that reads the disk between its awaits. It must yield often, because it shares a few threads.</summary>
    public Task<T> RunBlockingAsync<T>(Func<Task<T>> work) =>
        Lanes is null ? work() : Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.None, _blockingThreads).Unwrap();

    public static QuorumException IndexCorruptError(ValueUnavailableException corruption) => new(
        QuorumError.TimedOut, $"{EtcdErrors.IndexCorrupt}; use another member, and see `aq status`", corruption);

    private static QuorumException TimedOut(ValueUnavailableException corruption) => new(
        QuorumError.TimedOut,
        "values on this member's disk are corrupt, and it is repairing them from the other members; retry, or use another member",
        corruption);

    /// <inheritdoc cref="ReadScheduler.RunAsync"/>
    public Task<T> RunOnThreadAsync<TState, T>(TState state, Func<TState, T> read, ReadSchedulingOptions scheduling) =>
        RetryAsync(() => Lanes is null ? Task.FromResult(read(state)) : Lanes.RunAsync(() => read(state), scheduling),
            scheduling.CancellationToken);
}
