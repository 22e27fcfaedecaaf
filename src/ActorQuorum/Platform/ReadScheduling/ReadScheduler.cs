using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Platform.ReadScheduling;

/// <summary>How <see cref="ReadScheduler"/> schedules one read.</summary>
/// <param name="Requester">The client. Null for the application that embeds the node.</param>
/// <param name="CancellationToken">Cancels the read, even while it runs.</param>
internal readonly record struct ReadSchedulingOptions(Requester? Requester, CancellationToken CancellationToken)
{
    /// <summary>A lower bound on the read's cost in steps (see <see cref="ReadMeter"/>), which selects its first lane.</summary>
    public long Steps { get; init; }

    /// <summary>The longest wait for a free slot in a lane. Null for no limit.</summary>
    public TimeSpan? MaxWait { get; init; }
}

/// <summary>
/// Schedules the reads that are too long for a shared thread or need the disk, as a multilevel feedback queue, so that large reads do not
/// delay small ones.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>There are four *lanes*, each with its own thread slots, for reads up to eight times as costly as those of the previous lane. The
/// last lane has no limit.</item>
/// <item>Within a lane, clients are served round-robin, so a read waits only for reads of about its own size, and for at most one of each
/// client.</item>
/// <item>Cost is measured, not estimated: the <see cref="ReadMeter"/> counts the work as the read runs.</item>
/// <item>A read that outgrows its lane continues in a larger one if that has a free slot. Otherwise it is aborted, and queued there to
/// restart.</item>
/// </list>
/// See docs/internals/architecture.md, "Read scheduling".
/// </remarks>
/// <param name="time">The node's clock.</param>
/// <param name="longSlots">The number of threads in each lane but the first.</param>
internal sealed class ReadScheduler(TimeProvider time, int longSlots)
{
    /// <summary>The maximum cost of a read in the first lane, which is a few milliseconds of work.</summary>
    public const long ShortSteps = 8 * ReadMeter.SharedSteps;

    /// <summary>The slots of the first lane. Short reads mostly wait for the disk, so more of them may run than there are CPUs.</summary>
    public const int ShortSlots = 8;

    private static readonly long[] s_limits = [ShortSteps, 8 * ShortSteps, 64 * ShortSteps, long.MaxValue];

    private readonly FairSemaphore[] _lanes = [.. s_limits.Select((_, lane) => new FairSemaphore(lane == 0 ? ShortSlots : longSlots))];
    private readonly ReaderThreads _threads = new(ShortSlots + (longSlots * (s_limits.Length - 1)));
    private readonly object _pauseGate = new();
    private volatile int _pauseMilliseconds;

    /// <summary>
    /// The default number of threads in each lane but the first: one less than the CPU count, but at least two, so that one very long read
    /// does not block its lane.
    /// </summary>
    public static int DefaultLongSlots => Math.Max(2, Environment.ProcessorCount - 1);

    /// <summary>
    /// How long large reads pause after each <see cref="ShortSteps"/> of work. Their threads could otherwise starve the thread that applies
    /// log entries, for which every linearizable read waits. Setting it to zero also ends the current pauses.
    /// </summary>
    public int PauseMilliseconds
    {
        get => _pauseMilliseconds;
        set
        {
            if (value == _pauseMilliseconds) return;
            lock (_pauseGate)
            {
                _pauseMilliseconds = value;
                if (value == 0) Monitor.PulseAll(_pauseGate);
            }
        }
    }

    /// <summary>Runs a read, which must be safe to abort and restart.</summary>
    /// <exception cref="TimeoutException">A lane had no free slot within <see cref="ReadSchedulingOptions.MaxWait"/>.</exception>
    public async Task<T> RunAsync<T>(Func<T> read, ReadSchedulingOptions options)
    {
        var requester = options.Requester;
        var connection = requester?.Connection;
        var maxWait = options.MaxWait ?? Timeout.InfiniteTimeSpan;
        for (var steps = options.Steps; ;)
        {
            var attempt = new ReadAttempt(this, FindLane(steps), options.CancellationToken);
            var queuedAt = time.GetTimestamp();
            try
            {
                await _lanes[attempt.Lane].EnterAsync(connection, maxWait, time, options.CancellationToken).ConfigureAwait(false);
            }
            finally
            {
                requester?.QueueTime += time.GetElapsedTime(queuedAt);
            }

            var startedAt = time.GetTimestamp();
            try
            {
                return await _threads.RunAsync(() => attempt.Execute(read), CancellationToken.None).ConfigureAwait(false);
            }
            catch (LongReadException outgrown)
            {
                steps = outgrown.Steps;
            }
            finally
            {
                requester?.RunTime += time.GetElapsedTime(startedAt);
            }
        }
    }

    private static int FindLane(long steps) => Array.FindIndex(s_limits, limit => steps <= limit);

    private void PauseIfRequested()
    {
        lock (_pauseGate)
            if (_pauseMilliseconds != 0)
                Monitor.Wait(_pauseGate, _pauseMilliseconds);
    }

    /// <summary>One attempt at a read. It holds a slot of its lane until it completes.</summary>
    private sealed class ReadAttempt(ReadScheduler owner, int firstLane, CancellationToken cancellationToken)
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

        /// <summary>
        /// Raises the read's step limit, and changes its lane if necessary. The limit rises in small increments, so that a read whose
        /// client has disconnected is cancelled soon.
        /// </summary>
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

            if (steps > ShortSteps) owner.PauseIfRequested();
            return Math.Min(s_limits[Lane], steps + ShortSteps);
        }
    }
}
