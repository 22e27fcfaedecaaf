using System.Runtime.CompilerServices;
using ActorQuorum.Scheduling;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Runtime;
using Akka.Actor;
using Akka.Actor.Internal;
using Microsoft.Win32.SafeHandles;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>Stands in for the threads of one program: it runs each step, and the work that the step gives to the pool.</summary>
internal sealed class UserThreads(UserProcess owner) : IThreadObserver
{
    private const int MaxTasksInStep = 1_000_000;

    /// <summary>Reading a stack is slow, so a run that only warns stops looking after this many escapes.</summary>
    private const int MaxInspections = 200;

    private static readonly TimeSpan s_maxBlock = TimeSpan.FromMinutes(10);

    private readonly PoolCapture _pool = new();
    private int _inspections;

    public StrongBox<bool> HasCrashed { get; } = new();

    /// <summary>Where the program waits for a stream to start, or null.</summary>
    public UserSite? BlockedAt { get; private set; }

    private UserProcess Owner => owner;

    private UserHost Host => owner.Host;

    private Simulation Simulation => Host.Cluster.Simulation;

    public void RunStep(Action step)
    {
        Run(step);
        for (var count = 0; count < MaxTasksInStep; count++)
        {
            // A guest cannot be dropped, because it has a thread of the pool.
            if (owner.Process.IsStopped) _pool.Ready.Clear();
            var choices = _pool.Ready.Count + Math.Min(_pool.Guests.Count, 1);
            if (choices == 0) return;
            var choice = choices == 1 ? 0 : Host.TaskOrder.Next(choices);
            if (choice == _pool.Ready.Count) RunGuest();
            else RunReady(choice);
        }

        owner.Fail(new InvalidOperationException("its tasks never let virtual time advance: add a delay to any loop that polls"));
    }

    /// <summary>Runs the rest of the simulation until a task has ended, and the program is awake.</summary>
    public void Block(Task task)
    {
        var process = owner.Process;
        if (!RunOthers(() => process.IsStopped || (task.IsCompleted && process.PausedUntil <= Simulation.Now), s_maxBlock))
            owner.Fail(new TimeoutException($"it has waited for the cluster for 10 virtual minutes {UserSite.Here()}"));
        if (process.IsStopped) throw new OperationCanceledException("the process has ended");
    }

    public void OnPoolWork(long id) => _pool.Expect(Host.Thread.IsInProgram ? id : null);

    public void OnThrown(Exception error)
    {
        if (error is ThreadInterruptedException && Host.Blocked.HasInterrupted)
            Host.Fail($"{owner.Name} {EscapeGuard.Explain(EscapeKind.BlockingWait, UserSite.Here())}", cause: null);
        else Host.Exceptions.Add(new(error, owner.Name, Simulation.Now, HasCrashed));
    }

    public void OnEscape(EscapeKind kind)
    {
        var isWait = kind == EscapeKind.BlockingWait;
        if (!Host.Thread.IsInProgram || (!isWait && !Host.IsStrict && ++_inspections > MaxInspections)) return;
        if (kind == EscapeKind.Timer && EscapeGuard.IsWatchdog(UserSite.Here(withLines: false))) return;
        var site = UserSite.Here();
        if (isWait && EscapeGuard.IsStartOfStream(site))
        {
            BlockedAt = site;
            RunOthers(() => !Simulation.HasReadyActors, TimeSpan.Zero);
            BlockedAt = null;
            if (owner.Process.IsStopped) Host.Blocked.Interrupt();
            return;
        }

        Host.Suspect($"{owner.Name} {EscapeGuard.Explain(kind, site)}");
        if (isWait && Host.IsStrict) Host.Blocked.Interrupt();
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
            Host.Suspect($"{owner.Name} uses a file. Real I/O cannot be replayed: replace it with an in-memory fake.");

        // In a search, actors and answers can overtake a task too.
        if (Host.IsStrict && BlockedAt is null && Host.TaskOrder.Next(2) == 0) owner.RunLater(() => _pool.Execute(work));
        else Run(() => _pool.Execute(work));
    }

    private void RunGuest()
    {
        var error = _pool.Guests.Dequeue().Run(() =>
        {
            Simulation.ThreadId = Environment.CurrentManagedThreadId;
            ExecutionContext.Restore(Host.Thread.Context);
            return new Scope(this);
        });
        Simulation.ThreadId = Environment.CurrentManagedThreadId;
        if (error is not null) owner.Fail(error);
    }

    /// <summary>Runs the simulation within a step. A new thread does that, because this one has the step's contexts and locks.</summary>
    private bool RunOthers(Func<bool> isReached, TimeSpan within)
    {
        var result = false;
        var other = new Thread(RunAndCatch) { IsBackground = true };
        RuntimeEvents.Observer = null;
        Host.Blocked.EndStep();
        _pool.Collect();
        owner.Process.After(TimeSpan.Zero, static () => { });
        other.UnsafeStart();
        other.Join();
        Simulation.ThreadId = Environment.CurrentManagedThreadId;
        Host.Blocked.BeginStep();
        RuntimeEvents.Observer = this;
        return result;

        void RunAndCatch()
        {
            try
            {
                result = Simulation.RunUntil(isReached, within);
            }
#pragma warning disable CA1031 // The end of the step throws it to the test.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                Host.Fail(failure);
                owner.Crash();
            }
        }
    }

    /// <summary>Makes the current thread a part of the program.</summary>
    private sealed class Scope : IDisposable
    {
        private readonly UserThreads _threads;
        private readonly object? _queue;
        private readonly SimulatedProcess? _process = SimulatedProcess.Running;
        private readonly SchedulingContext? _ambient = SchedulingContext.Ambient;
        private readonly Random _random = AkkaInternals.Random.Value!;
        private readonly (object?, Random?) _randoms;

        /// <summary>Akka.TestKit makes its TestActor current on the test's thread, where it would become a program's sender.</summary>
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
            InternalCurrentActorCellKeeper.Current = _actor;
            SeededRandoms.Detach(_randoms);
            AkkaInternals.Random.Value = _random;
            SchedulingContext.Ambient = _ambient;
            SimulatedProcess.Running = _process;
            _threads._pool.Detach(_queue);
        }
    }
}
