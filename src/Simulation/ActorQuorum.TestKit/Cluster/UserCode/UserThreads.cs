using System.Runtime.CompilerServices;
using ActorQuorum.Scheduling;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Runtime;
using Akka.Actor;
using Akka.Actor.Internal;
using Microsoft.Win32.SafeHandles;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// Replaces the thread pool for one simulated program (application process), so that <c>Task.Run</c> and similar calls are deterministic.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>While a step of the program runs, <see cref="PoolCapture"/> intercepts the work that it queues to the thread pool.</item>
/// <item>After the step, that work runs one item at a time, in an order that the seed determines. Work that has already reached a real pool
/// thread (a <i>guest</i>) runs there while the simulation's thread waits.</item>
/// <item>Real timers are handed to <see cref="CapturedTimers"/>. New threads, blocking waits and sockets (<i>escapes</i>) are reported to
/// the test.</item>
/// </list>
/// </remarks>
internal sealed class UserThreads(UserProcess owner) : IThreadObserver
{
    private const int MaxTasksInStep = 1_000_000;

    /// <summary>
    /// Finding an escape's source line is slow, so a run in which escapes are only warnings stops inspecting them after this many.
    /// </summary>
    private const int MaxInspections = 200;

    private static readonly TimeSpan s_maxBlock = TimeSpan.FromMinutes(10);

    private readonly PoolCapture _pool = new();

    private int _inspections;

    /// <summary>
    /// Whether the process has crashed. It is boxed, so that recorded exceptions can refer to it without referring to the process.
    /// </summary>
    public StrongBox<bool> HasCrashed { get; } = new();

    /// <summary>The code location at which the program is blocked while an Akka stream starts, or null.</summary>
    public UserSite? BlockedAt { get; private set; }

    private UserProcess Owner => owner;

    private UserHost Host => owner.Host;

    private Simulation Simulation => Host.Cluster.Simulation;

    public void RunStep(Action step)
    {
        Run(step);
        RunQueuedWork();
    }

    /// <summary>
    /// Runs a step of the program's embedded node. The work that the step queues for the application waits for <see cref="RunQueuedWork"/>.
    /// </summary>
    public void RunNodeStep(Action step)
    {
        using (new Scope(this)) Host.Thread.Run(step);
    }

    public void RunQueuedWork()
    {
        for (var count = 0; count < MaxTasksInStep; count++)
        {
            // A crashed process drops its queued work. Guests must still run, because each occupies a real pool thread.
            if (owner.Process.IsStopped) _pool.Ready.Clear();

            // Any ready item can run next. Guests run in their queue's order, so together they are one more choice, the last one.
            var choices = _pool.Ready.Count + Math.Min(_pool.Guests.Count, 1);
            if (choices == 0) return;
            var choice = choices == 1 ? 0 : Host.TaskOrder.Next(choices);
            if (choice == _pool.Ready.Count) RunGuest();
            else RunReady(choice);
        }

        owner.Fail(new InvalidOperationException("its tasks never let virtual time advance: add a delay to any loop that polls"));
    }

    /// <summary>
    /// Simulates a blocking wait: runs the rest of the simulation until the task has completed and the program is not paused.
    /// </summary>
    public void Block(Task task)
    {
        if (!TryBlock(task)) throw new OperationCanceledException("the process has ended");
    }

    /// <summary>Lets a pool thread that is waiting run after the current step.</summary>
    public void Admit(PoolGuest guest) => _pool.Guests.Enqueue(guest);

    /// <summary>Makes the current thread run the program's step, until the result is disposed. The step's own thread must wait.</summary>
    public IDisposable Enter()
    {
        Simulation.ThreadId = Environment.CurrentManagedThreadId;
        return new Scope(this);
    }

    /// <summary>Interrupts the current step while another thread runs.</summary>
    public void Suspend(Action waitForOtherThread)
    {
        RuntimeEvents.Observer = null;
        Host.Blocked.EndStep();
        _pool.Collect();
        owner.Timers.EndStep();
        waitForOtherThread();
        Simulation.ThreadId = Environment.CurrentManagedThreadId;
        Host.Blocked.BeginStep();
        RuntimeEvents.Observer = this;
    }

    /// <summary>
    /// Runs the simulator's code in the middle of a step. It uses a new thread, because the current thread holds the step's contexts and
    /// locks.
    /// </summary>
    public void RunOutside(Action work)
    {
        var other = new Thread(RunAndCatch) { IsBackground = true };
        Suspend(() =>
        {
            other.UnsafeStart();
            other.Join();
        });

        void RunAndCatch()
        {
            Simulation.ThreadId = Environment.CurrentManagedThreadId;
            try
            {
                work();
            }
            catch (Exception failure)
            {
                // The end of the step throws the exception to the test.
                Host.Fail(failure);
                owner.Crash();
            }
        }
    }

    public void OnPoolWork(long id) => _pool.Expect(Host.Thread.IsInProgram ? id : null);

    public void OnThrown(Exception error)
    {
        if (error is not ThreadInterruptedException || !Host.Blocked.HasInterrupted)
            Host.Exceptions.Add(new(error, owner.Name, Simulation.Now, HasCrashed));
        else if (!owner.Process.IsStopped)
            Host.Fail($"{owner.Name} {EscapeGuard.Explain(EscapeKind.BlockingWait, UserSite.Here())}", cause: null);
    }

    public void OnTimer(StartedTimer timer)
    {
        if (!Host.Thread.IsInProgram) return;
        var site = UserSite.Here(withLines: false);
        if (EscapeGuard.IsWatchdog(site)) return;
        if (!EscapeGuard.CanCapture(site))
        {
            OnEscape(EscapeKind.Timer);
            return;
        }

        owner.Timers.OnStarted(timer);
        if (site.Caller.Length == 0) owner.Calls.OnWaiting();
    }

    public void OnEscape(EscapeKind kind)
    {
        var isWait = kind == EscapeKind.BlockingWait;

        // Ignore code that is not part of a program. Blocking waits are always inspected, and so is every escape in a fault search (a
        // randomized test, which sets IsStrict). Other escapes count towards the limit.
        if (!Host.Thread.IsInProgram || (!isWait && !Host.IsStrict && ++_inspections > MaxInspections)) return;
        if (isWait && MainThread.Current?.TryWaitForHost() == true) return;
        var site = UserSite.Here();

        // Akka.Streams blocks until its own actor replies, so run the ready actors instead of reporting the wait.
        if (isWait && EscapeGuard.IsStartOfStream(site))
        {
            BlockedAt = site;
            RunNestedSimulation(() => !Simulation.HasReadyActors, TimeSpan.Zero);
            BlockedAt = null;
            if (owner.Process.IsStopped) Host.Blocked.Interrupt();
            return;
        }

        // A host that has failed to start disposes its actor system without having stopped it.
        if (isWait && EscapeGuard.IsDisposalOfActorSystem(site))
        {
            if (!TryBlock(owner.Actors.WhenNextTerminatedAsync())) Host.Blocked.Interrupt();
            return;
        }

        Host.ReportSuspicious($"{owner.Name} {EscapeGuard.Explain(kind, site)}");

        // The test has failed, so interrupt the wait, which could otherwise block the simulation forever.
        if (isWait && Host.IsStrict) Host.Blocked.Interrupt();
    }

    /// <summary>Returns false if the process has ended during the wait.</summary>
    private bool TryBlock(Task task)
    {
        var process = owner.Process;
        if (!RunNestedSimulation(() => process.IsStopped || (task.IsCompleted && !process.IsPaused), s_maxBlock))
            owner.Fail(new TimeoutException($"it has waited for the cluster for 10 virtual minutes {UserSite.Here()}"));
        return !process.IsStopped;
    }

    private void Run(Action work)
    {
        using (new Scope(this)) owner.Run(context: null, work);
    }

    private void RunReady(int index)
    {
        var work = _pool.Ready[index];
        _pool.Ready[index] = _pool.Ready[^1];
        _pool.Ready.RemoveAt(_pool.Ready.Count - 1);
        if (work.GetType().DeclaringType == typeof(SafeFileHandle))
            Host.ReportSuspicious($"{owner.Name} uses a file. Real I/O cannot be replayed: replace it with an in-memory fake.");

        // In a fault search, half of the tasks are postponed to a later step, so that actor messages and responses can overtake them.
        if (Host.IsStrict && BlockedAt is null && Host.TaskOrder.Next(2) == 0) owner.RunLater(() => _pool.Execute(work));
        else Run(() => _pool.Execute(work));
    }

    private void RunGuest()
    {
        var error = _pool.Guests.Dequeue().Run(() =>
        {
            var step = Enter();
            ExecutionContext.Restore(Host.Thread.Context);
            return step;
        });
        Simulation.ThreadId = Environment.CurrentManagedThreadId;
        if (error is not null) owner.Fail(error);
    }

    /// <summary>Runs the simulation from within a step that is blocked.</summary>
    private bool RunNestedSimulation(Func<bool> isReached, TimeSpan within)
    {
        // An empty step makes the process run the pool work that it queued before it blocked.
        owner.Process.After(TimeSpan.Zero, static () => { });
        var result = false;
        RunOutside(() => result = Simulation.RunUntil(isReached, within));
        return result;
    }

    /// <summary>
    /// Installs the program's thread-local state (pool capture, random generators and ambient context) on the current thread until it is
    /// disposed.
    /// </summary>
    private sealed class Scope : IDisposable
    {
        private readonly UserThreads _threads;
        private readonly object? _queue;
        private readonly SimulatedProcess? _process = SimulatedProcess.Running;
        private readonly SchedulingContext? _ambient = SchedulingContext.Ambient;
        private readonly Random _random = AkkaInternals.Random.Value!;
        private readonly (object?, Random?) _randoms;

        /// <summary>
        /// Akka.TestKit makes its TestActor the current actor on the test's thread. It is saved and replaced, so that it does not become
        /// the implicit sender of a program's messages.
        /// </summary>
        private readonly ActorCell? _actor = InternalCurrentActorCellKeeper.Current;

        public Scope(UserThreads threads)
        {
            _threads = threads;
            _queue = threads._pool.Attach();
            SimulatedProcess.Running ??= threads.Owner.Process;
            SchedulingContext.Ambient = threads.Owner.Library;
            AkkaInternals.Random.Value = threads.Host.TaskOrder;
            _randoms = threads.Host.Randoms.Attach();
            InternalCurrentActorCellKeeper.Current = threads.Owner.TestActor;
            threads.Host.Blocked.BeginStep();
            RuntimeEvents.Observer = threads;
        }

        public void Dispose()
        {
            RuntimeEvents.Observer = null;
            _threads.Host.Blocked.EndStep();
            _threads.Owner.Timers.EndStep();
            InternalCurrentActorCellKeeper.Current = _actor;
            SeededRandoms.Detach(_randoms);
            AkkaInternals.Random.Value = _random;
            SchedulingContext.Ambient = _ambient;
            SimulatedProcess.Running = _process;
            _threads._pool.Detach(_queue);
        }
    }
}
