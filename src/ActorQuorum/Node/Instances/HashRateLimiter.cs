using ActorQuorum.Core;
using ActorQuorum.Durability.Values;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// Throttles the hashes of the store that clients request (etcd's HashKV), by making the hashing thread sleep. Together, the hashes read at
/// most <paramref name="bytesPerSecond"/> from files and use the thread for at most half of the time. As with a token bucket, they may be
/// one second ahead of these limits, so an occasional short hash never sleeps. Only one hash may use this class at a time.
/// </summary>
/// <param name="bytesPerSecond">The highest rate.</param>
/// <param name="time">The node's clock.</param>
/// <param name="sleep">Blocks the hashing thread. Throws if the token is cancelled. Tests replace it.</param>
internal sealed class HashRateLimiter(long bytesPerSecond, TimeProvider time, Action<TimeSpan, CancellationToken>? sleep = null)
{
    private const int ChunkBytes = 256 << 10;

    private static readonly TimeSpan s_burst = TimeSpan.FromSeconds(1);

    /// <summary>Shorter sleeps are accumulated, because a thread cannot sleep that precisely.</summary>
    private static readonly TimeSpan s_minPause = TimeSpan.FromMilliseconds(10);

    /// <summary>When the work of all hashes so far would end at the limits. Many small hashes therefore count like a large one.</summary>
    private TimeSpan _paidUntil;

    private TimeSpan Now => time.GetElapsedTime(0);

    /// <summary>Runs a hash function, which must report the size of each chunk that it has read to the callback that it is given.</summary>
    public T Run<T>(Func<Action<long>, T> hash, CancellationToken cancellationToken)
    {
        var workingSince = Now;
        var chargedFileBytes = DiskReads.FileBytes;
        var chunkBytes = 0L;
        try
        {
            Pause();
            return hash(bytes =>
            {
                if ((chunkBytes += bytes) >= ChunkBytes) Pause();
            });
        }
        finally
        {
            Charge();
        }

        void Charge()
        {
            var timeAtRate = TimeSpan.FromSeconds((double)(DiskReads.FileBytes - chargedFileBytes) / bytesPerSecond);
            _paidUntil = TimeSpan.Max(_paidUntil, workingSince) + TimeSpan.Max(2 * (Now - workingSince), timeAtRate);
            chargedFileBytes = DiskReads.FileBytes;
        }

        void Pause()
        {
            Charge();
            chunkBytes = 0;
            try
            {
                cancellationToken.ThrowIfCancellationRequested();
                var pause = _paidUntil - s_burst - Now;
                if (pause >= s_minPause) (sleep ?? Sleep)(pause, cancellationToken);
            }
            finally
            {
                workingSince = Now;
            }
        }
    }

    private static void Sleep(TimeSpan pause, CancellationToken cancellationToken)
    {
        cancellationToken.WaitHandle.WaitOne(pause);
        cancellationToken.ThrowIfCancellationRequested();
    }
}
