namespace ActorQuorum.StateMachine.Watches;

/// <summary>
/// The revisions that the server is still delivering to live watchers. A compaction frees them only afterwards, unless space is short.
/// Otherwise one large revision could push itself out of the history that is kept for watches. Any thread can use this class.
/// </summary>
internal sealed class WatchHolds
{
    /// <summary>A slow client holds history for at most this long.</summary>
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
