using System.Diagnostics;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>
/// A watchdog that interrupts a step of a simulated application when the step blocks its thread for too long in real time. Some blocking
/// waits, such as those on a semaphore, raise no runtime event that the simulator could detect, and would otherwise hang the test.
/// </summary>
internal sealed class BlockedStepMonitor
{
    private static readonly HashSet<BlockedStepMonitor> s_watched = [];
    private static bool s_hasThread;

    private readonly Lock _gate = new();
    private Thread? _thread;
    private int _blockedSeconds;

    /// <summary>How long one step may block, in real time.</summary>
    public int MaxSeconds { get; set; } = 20;

    public bool HasInterrupted { get; private set; }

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
        // Spin instead of blocking, because a blocking wait for the lock could itself be interrupted.
        while (!_gate.TryEnter()) Thread.Yield();
        _thread = null;
        _blockedSeconds = 0;
        _gate.Exit();
        if (HasInterrupted) ClearPendingInterrupt();
    }

    /// <summary>Makes the step's current or next wait throw.</summary>
    public void Interrupt()
    {
        HasInterrupted = true;
        _thread?.Interrupt();
    }

    private static void Watch()
    {
        while (true)
        {
            Thread.Sleep(TimeSpan.FromSeconds(1));
            lock (s_watched)
                foreach (var monitor in s_watched) monitor.Check();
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

    private void ClearPendingInterrupt()
    {
        HasInterrupted = false;
        try
        {
            Thread.Sleep(0);
        }
        catch (ThreadInterruptedException)
        {
            // The step never waited, so the interrupt was still pending. Consume it here, so that it does not hit the test.
        }
    }
}
