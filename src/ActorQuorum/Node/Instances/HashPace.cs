namespace ActorQuorum.Node.Instances;

/// <summary>
/// Throttles the hashes of the store that clients request (etcd's HashKV), by making the hashing thread sleep. Together, the hashes read at
/// most <paramref name="bytesPerSecond"/> and use the thread for at most half of the time. Only one hash may use this class at a time.
/// </summary>
/// <param name="bytesPerSecond">The highest rate.</param>
/// <param name="time">The node's clock.</param>
/// <param name="sleep">Blocks the hashing thread. Throws if the token is cancelled.</param>
internal sealed class HashPace(long bytesPerSecond, TimeProvider time, Action<TimeSpan, CancellationToken> sleep)
{
    private const int PieceBytes = 256 << 10;

    /// <summary>Shorter sleeps are accumulated, because a thread cannot sleep that precisely.</summary>
    private static readonly TimeSpan s_minPause = TimeSpan.FromMilliseconds(10);

    // The uncharged bytes and the pending sleep carry over to the next hash, so that many small hashes are limited like a large one.
    private long _bytes;
    private TimeSpan _owed;

    public HashPace(long bytesPerSecond, TimeProvider time)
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
                if ((_bytes += bytes) >= PieceBytes) Pause();
            });
        }
        finally
        {
            Charge();
        }

        void Charge()
        {
            var worked = time.GetElapsedTime(workingSince);
            var forRate = TimeSpan.FromSeconds((double)_bytes / bytesPerSecond) - worked;
            (_bytes, _owed, workingSince) = (0, _owed + (forRate > worked ? forRate : worked), time.GetTimestamp());
        }

        void Pause()
        {
            Charge();
            cancellationToken.ThrowIfCancellationRequested();
            if (_owed < s_minPause) return;
            try
            {
                sleep(_owed, cancellationToken);
            }
            finally
            {
                var slept = time.GetElapsedTime(workingSince);
                (_owed, workingSince) = (slept < _owed ? _owed - slept : TimeSpan.Zero, time.GetTimestamp());
            }
        }
    }

    private static void Sleep(TimeSpan pause, CancellationToken cancellationToken)
    {
        cancellationToken.WaitHandle.WaitOne(pause);
        cancellationToken.ThrowIfCancellationRequested();
    }
}
