namespace ActorQuorum.Platform.Files;

/// <summary>
/// Budgets the file descriptors of a process, so that client connections cannot exhaust those that storage and peer connections need.
/// Storage reserves a fixed number, the use by the runtime and the application is measured, and a connection is accepted only if the
/// reserves stay free. Thread-safe. See docs/reference/capacity.md, "File descriptors".
/// </summary>
/// <param name="limit">The most descriptors that the process can open.</param>
/// <param name="countOpen">Counts the open descriptors.</param>
/// <param name="time">Limits the counting to once a second, or less often if many are open. If null, each call counts.</param>
internal sealed class FileDescriptorBudget(int limit, Func<int> countOpen, TimeProvider? time = null)
{
    /// <summary>Connections to members that are always accepted: enough for a cluster of seven.</summary>
    public const int MinPeers = 16;

    /// <summary>A node's files besides value files: log segments, directories, and snapshots that are written, sent or received.</summary>
    public const int StorageFiles = 16;

    /// <summary>The runtime loads assemblies when they are first needed, and keeps two descriptors for each.</summary>
    private const int RuntimeFiles = 48;

    /// <summary>
    /// A count visits every open descriptor, and each new connection asks for one. The period between counts therefore grows with their
    /// number, so that accepting a connection costs the same however many are open.
    /// </summary>
    private const int MaxCountedPerSecond = 1000;

    private int _connections;
    private int _reserved;
    private int _otherDescriptors;
    private long _countedAt;

    public static FileDescriptorBudget Unlimited { get; } = new(int.MaxValue, static () => 0);

    /// <summary>The budget of this process.</summary>
    public static FileDescriptorBudget Process { get; } =
        DescriptorLimit.Read() is { } found ? new(found, () => DescriptorLimit.CountOpen(found), TimeProvider.System) : Unlimited;

    public int Limit => limit;

    public bool IsLimited => limit < int.MaxValue;

    /// <summary>How many value files (the files that hold large values) a node keeps open: about a sixteenth of the limit.</summary>
    public int MaxValueFiles => Math.Clamp((limit / 16) - 12, 4, 1024);

    /// <summary>How many connections to the peer port may be waiting for their handshake.</summary>
    public int MaxPeerHandshakes => Math.Max(limit / 32, 8);

    /// <summary>The descriptors in use: the current connections, plus all others as of the last <see cref="Count"/>.</summary>
    public int Used => Volatile.Read(ref _otherDescriptors) + Volatile.Read(ref _connections);

    /// <summary>How many more clients can connect. Negative if the node's own reserve is not free.</summary>
    public int AvailableForClients => AvailableForPeers - MinPeers;

    public int AvailableForPeers => limit - Used - Volatile.Read(ref _reserved) - RuntimeFiles - Math.Min(MaxPeerHandshakes, 64);

    /// <summary>Reserves descriptors, so that connections cannot use them. A negative count releases them.</summary>
    public void Reserve(int count) => Interlocked.Add(ref _reserved, count);

    public void AddConnection() => Interlocked.Increment(ref _connections);

    public void RemoveConnection() => Interlocked.Decrement(ref _connections);

    /// <summary>Measures and returns <see cref="Used"/>. This can take milliseconds, so an actor must not call it.</summary>
    public int Count()
    {
        if (time is not null)
        {
            var (last, now) = (Volatile.Read(ref _countedAt), time.GetTimestamp());
            var period = TimeSpan.FromSeconds(Math.Max(1, Used / MaxCountedPerSecond));
            var isFresh = last != 0 && time.GetElapsedTime(last, now) < period;
            if (isFresh || Interlocked.CompareExchange(ref _countedAt, now, last) != last) return Used;
        }

        // Connections open and close during the count. Subtracting the lower number errs toward fewer free descriptors.
        var (before, open) = (Volatile.Read(ref _connections), countOpen());
        Volatile.Write(ref _otherDescriptors, Math.Max(0, open - Math.Min(before, Volatile.Read(ref _connections))));
        return Used;
    }

    /// <summary>Updates <see cref="Used"/> without making the caller wait.</summary>
    public void CountInBackground()
    {
        if (time is null) Count();
        else ThreadPool.UnsafeQueueUserWorkItem(static budget => budget.Count(), this, preferLocal: false);
    }
}
