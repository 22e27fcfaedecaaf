namespace ActorQuorum.StateMachine.Watches;

/// <summary>
/// Pins the revisions that the server is still delivering to watch clients, so that compaction frees them only afterwards, unless space is
/// short. Without a pin, one large revision could exceed the history that is retained for watches, and be freed before it is delivered. Any
/// thread can use this class.
/// </summary>
internal sealed class WatchHolds
{
    /// <summary>A slow client can pin history for at most this long.</summary>
    public static readonly TimeSpan MaxTime = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly HashSet<Hold> _holds = [];

    /// <summary>The oldest revision that must stay readable.</summary>
    public long Oldest
    {
        get
        {
            lock (_gate) return _holds.Count == 0 ? long.MaxValue : _holds.Min(hold => hold.Revision);
        }
    }

    /// <summary>Keeps the changes after a revision until the result is disposed, or <see cref="MaxTime"/> has passed.</summary>
    public IDisposable Begin(long revision, TimeProvider time) => new Hold(this, revision, time);

    private sealed class Hold : IDisposable
    {
        private readonly WatchHolds _owner;
        private readonly ITimer _timer;

        public Hold(WatchHolds owner, long revision, TimeProvider time)
        {
            _owner = owner;
            Revision = revision;
            lock (owner._gate) owner._holds.Add(this);
            _timer = time.CreateTimer(static hold => ((Hold)hold!).End(), this, MaxTime, Timeout.InfiniteTimeSpan);
        }

        public long Revision { get; }

        public void Dispose()
        {
            End();
            _timer.Dispose();
        }

        private void End()
        {
            lock (_owner._gate) _owner._holds.Remove(this);
        }
    }
}
