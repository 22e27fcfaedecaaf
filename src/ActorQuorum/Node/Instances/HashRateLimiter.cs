namespace ActorQuorum.Node.Instances;

/// <summary>
/// Throttles the hashes of the store that clients request (etcd's HashKV), by making the hashing thread sleep. Together, the hashes read at
/// most <paramref name="bytesPerSecond"/> and use the thread for at most half of the time. Only one hash may use this class at a time.
/// </summary>
/// <param name="bytesPerSecond">The highest rate.</param>
/// <param name="time">The node's clock.</param>
/// <param name="sleep">Blocks the hashing thread. Throws if the token is cancelled.</param>
internal sealed class HashRateLimiter(long bytesPerSecond, TimeProvider time, Action<TimeSpan, CancellationToken> sleep)
{
    private const int ChunkBytes = 256 << 10;

    /// <summary>Shorter sleeps are accumulated, because a thread cannot sleep that precisely.</summary>
    private static readonly TimeSpan s_minPause = TimeSpan.FromMilliseconds(10);

    // The uncharged bytes and the pending sleep carry over to the next hash, so that many small hashes are limited like a large one.
    private long _unchargedBytes;
    private TimeSpan _pendingSleep;

    public HashRateLimiter(long bytesPerSecond, TimeProvider time)
        : this(bytesPerSecond, time, Sleep)
    {
    }

    /// <summary>Runs a hash function, which must report the size of each chunk that it has read to the callback that it is given.</summary>
    public T Run<T>(Func<Action<long>, T> hash, CancellationToken cancellationToken)
    {
        var workingSince = time.GetTimestamp();
        try
        {
            Pause();
            return hash(bytes =>
            {
                if ((_unchargedBytes += bytes) >= ChunkBytes) Pause();
            });
        }
        finally
        {
            Charge();
        }

        // Converts the work since the last call into sleep that is owed: enough to keep to the rate, and at least as long as the work.
        void Charge()
        {
            var worked = time.GetElapsedTime(workingSince);
            var sleepForRate = TimeSpan.FromSeconds((double)_unchargedBytes / bytesPerSecond) - worked;
            (_unchargedBytes, _pendingSleep, workingSince) =
                (0, _pendingSleep + (sleepForRate > worked ? sleepForRate : worked), time.GetTimestamp());
        }

        // Sleeps for the time that is owed. If the sleep is cancelled, the rest remains owed.
        void Pause()
        {
            Charge();
            cancellationToken.ThrowIfCancellationRequested();
            if (_pendingSleep < s_minPause) return;
            try
            {
                sleep(_pendingSleep, cancellationToken);
            }
            finally
            {
                var slept = time.GetElapsedTime(workingSince);
                (_pendingSleep, workingSince) = (slept < _pendingSleep ? _pendingSleep - slept : TimeSpan.Zero, time.GetTimestamp());
            }
        }
    }

    private static void Sleep(TimeSpan pause, CancellationToken cancellationToken)
    {
        cancellationToken.WaitHandle.WaitOne(pause);
        cancellationToken.ThrowIfCancellationRequested();
    }
}
