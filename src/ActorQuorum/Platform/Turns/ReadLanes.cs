using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Platform.Turns;

/// <summary>How a read takes its turn.</summary>
/// <param name="Requester">The client. Null for the node's own program.</param>
/// <param name="CancellationToken">Ends the read, also while it runs.</param>
internal readonly record struct ReadTurn(Requester? Requester, CancellationToken CancellationToken)
{
    /// <summary>The read is known to have this many steps, or belongs with those that have.</summary>
    public long Steps { get; init; }

    /// <summary>The longest wait for a lane. Null for no limit.</summary>
    public TimeSpan? MaxWait { get; init; }
}

/// <summary>
/// Runs the reads that are too long for a shared thread, or need the disk (docs/internals/architecture.md, "Serving in turns").
/// </summary>
/// <remarks>
/// Each lane has its own threads, and takes reads up to eight times as long as the lane before it. A read therefore waits only for reads
/// of about its own size, and for one of each client. Nothing is estimated: the <see cref="ReadMeter"/> counts the work. A read that
/// outgrows its lane moves up at once if the next has room. Otherwise it ends, and queues there for a new start.
/// </remarks>
internal sealed class ReadLanes
{
    /// <summary>The most steps in the first lane. They take a few milliseconds.</summary>
    public const long ShortSteps = 8 * ReadMeter.SharedSteps;

    /// <summary>Short reads mostly wait for the disk, so more of them run than there are processors.</summary>
    public const int ShortSlots = 8;

    private static readonly long[] s_limits = [ShortSteps, 8 * ShortSteps, 64 * ShortSteps, long.MaxValue];

    private readonly TimeProvider _time;
    private readonly Turnstile[] _lanes;
    private readonly ReaderThreads _threads;
    private readonly object _wayGate = new();
    private volatile int _pauseMilliseconds;

    /// <param name="time">The node's clock.</param>
    /// <param name="longSlots">The number of threads in each lane but the first.</param>
    public ReadLanes(TimeProvider time, int longSlots)
    {
        _time = time;
        _lanes = [.. s_limits.Select((_, lane) => new Turnstile(lane == 0 ? ShortSlots : longSlots))];
        _threads = new(ShortSlots + (longSlots * (s_limits.Length - 1)));
    }

    /// <summary>One processor is left for other work. There are at least two threads, so that one very long read blocks no lane.</summary>
    public static int DefaultLongSlots => Math.Max(2, Environment.ProcessorCount - 1);

    /// <summary>
    /// The pause of long reads after each <see cref="ShortSteps"/>. Their threads outnumber the one that applies entries, and each
    /// linearizable read waits for that one. Zero also ends the current pauses.
    /// </summary>
    public int PauseMilliseconds
    {
        get => _pauseMilliseconds;
        set
        {
            if (value == _pauseMilliseconds) return;
            lock (_wayGate)
            {
                _pauseMilliseconds = value;
                if (value == 0) Monitor.PulseAll(_wayGate);
            }
        }
    }

    /// <summary>Runs a read, which must tolerate a new start.</summary>
    /// <exception cref="TimeoutException">A lane had no room within <see cref="ReadTurn.MaxWait"/>.</exception>
    public async Task<T> RunAsync<T>(Func<T> read, ReadTurn turn)
    {
        var requester = turn.Requester;
        var connection = requester?.Connection;
        var maxWait = turn.MaxWait ?? Timeout.InfiniteTimeSpan;
        for (var steps = turn.Steps; ;)
        {
            var run = new Run(this, FindLane(steps), turn.CancellationToken);
            var queuedAt = _time.GetTimestamp();
            try
            {
                await _lanes[run.Lane].EnterAsync(connection, maxWait, _time, turn.CancellationToken).ConfigureAwait(false);
            }
            finally
            {
                requester?.Queued += _time.GetElapsedTime(queuedAt);
            }

            var startedAt = _time.GetTimestamp();
            try
            {
                return await _threads.RunAsync(() => run.Execute(read), CancellationToken.None).ConfigureAwait(false);
            }
            catch (LongReadException outgrown)
            {
                steps = outgrown.Steps;
            }
            finally
            {
                requester?.Worked += _time.GetElapsedTime(startedAt);
            }
        }
    }

    private static int FindLane(long steps) => Array.FindIndex(s_limits, limit => steps <= limit);

    private void GiveWay()
    {
        lock (_wayGate)
            if (_pauseMilliseconds != 0)
                Monitor.Wait(_wayGate, _pauseMilliseconds);
    }

    /// <summary>One attempt at a read. It holds a slot of its lane, and returns it when it ends.</summary>
    private sealed class Run(ReadLanes owner, int firstLane, CancellationToken cancellationToken)
    {
        public int Lane { get; private set; } = firstLane;

        public T Execute<T>(Func<T> read)
        {
            try
            {
                using var meter = ReadMeter.Begin(Extend(0), Extend);
                return read();
            }
            finally
            {
                owner._lanes[Lane].Leave();
            }
        }

        /// <summary>Grants the steps in pieces, so that a read whose client has gone ends soon.</summary>
        private long Extend(long steps)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (steps > s_limits[Lane])
            {
                var larger = FindLane(steps);
                if (!owner._lanes[larger].TryEnter()) throw new LongReadException(steps);
                owner._lanes[Lane].Leave();
                Lane = larger;
            }

            if (steps > ShortSteps) owner.GiveWay();
            return Math.Min(s_limits[Lane], steps + ShortSteps);
        }
    }
}
