using System.Diagnostics;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>Interrupts a program that blocks its thread. A wait for a semaphore raises no event, and would hang the test.</summary>
internal sealed class BlockedSteps
{
    private static readonly HashSet<BlockedSteps> s_watched = [];
    private static bool s_hasThread;

    private readonly Lock _gate = new();
    private Thread? _thread;
    private int _blockedSeconds;
    private bool _hasInterrupted;

    /// <summary>How long one step may block, in real time.</summary>
    public int MaxSeconds { get; set; } = 20;

    public bool HasInterrupted => _hasInterrupted;

    public void Start()
    {
        lock (s_watched)
        {
            s_watched.Add(this);
            if (!s_hasThread) new Thread(Watch) { IsBackground = true, Name = "actorquorum blocked steps" }.UnsafeStart();
            s_hasThread = true;
        }
    }

    public void Stop()
    {
        lock (s_watched) s_watched.Remove(this);
    }

    public void BeginStep() => Volatile.Write(ref _thread, Thread.CurrentThread);

    public void EndStep()
    {
        // A wait for the lock could itself be interrupted.
        while (!_gate.TryEnter()) Thread.Yield();
        _thread = null;
        _blockedSeconds = 0;
        _gate.Exit();
        if (_hasInterrupted) TakeInterruption();
    }

    /// <summary>Makes the step's current or next wait throw.</summary>
    public void Interrupt()
    {
        _hasInterrupted = true;
        _thread?.Interrupt();
    }

    private static void Watch()
    {
        while (true)
        {
            Thread.Sleep(TimeSpan.FromSeconds(1));
            lock (s_watched)
                foreach (var steps in s_watched) steps.Check();
        }
    }

    private void Check()
    {
        lock (_gate)
        {
            var isBlocked = _thread?.ThreadState.HasFlag(System.Threading.ThreadState.WaitSleepJoin) == true && !Debugger.IsAttached;
            if (isBlocked && ++_blockedSeconds >= MaxSeconds) Interrupt();
        }
    }

    private void TakeInterruption()
    {
        _hasInterrupted = false;
        try
        {
            Thread.Sleep(0);
        }
        catch (ThreadInterruptedException)
        {
            // The step did not wait after all, and the interruption must not hit the test.
        }
    }
}
