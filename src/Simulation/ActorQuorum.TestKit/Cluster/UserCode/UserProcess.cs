using ActorQuorum.Scheduling;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Runtime;
using Akka.Actor;
using Akka.Dispatch;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>
/// One lifetime of a <see cref="SimulatedProgram"/>, from a start until it crashes or exits. It runs the user's tasks, timers and actors
/// deterministically on the simulation's thread, in <i>steps</i> (one mailbox run or one scheduled action each).
/// </summary>
/// <remarks>
/// The user's main function and timer callbacks run with a synchronization context. Actors and ActorQuorum's libraries run without one,
/// because the context would move the continuations of <c>ReceiveAsync</c> off their actor's scheduler.
/// </remarks>
internal sealed class UserProcess
{
    private static readonly TimeSpan s_maxTaskDelay = TimeSpan.FromMicroseconds(200);

    private readonly MainContext _main;

    public UserProcess(UserHost host, string name, ClientLink link)
    {
        Host = host;
        Name = name;
        Threads = new(this);
        Actors = new(this);
        Calls = new(this);
        Timers = new(this);
        Link = link;
        host.Resources.Add(Timers);
        _main = new(this);
        Process = CreateProcess(within: null);

        // The child process represents the client's dedicated threads, which keep running when the thread pool is starved.
        Library = new(this, urgent: CreateProcess(within: Process));
    }

    /// <summary>The state that all simulated programs of the cluster share. It is unrelated to .NET's generic host.</summary>
    public UserHost Host { get; }

    public string Name { get; }

    public SimulatedProcess Process { get; }

    public UserThreads Threads { get; }

    public UserActors Actors { get; }

    public ProgramCallTracker Calls { get; }

    public CapturedTimers Timers { get; }

    public ClientLink Link { get; }

    public LibraryContext Library { get; }

    /// <summary>The node that runs in this process, or null.</summary>
    public SimulatedNode? Node { get; set; }

    /// <summary>Whether the last HTTP request to another program has failed, so that the process may exit because of an outage.</summary>
    public bool HasFailedHttpRequest { get; set; }

    /// <summary>Raised once, when the process has crashed or exited.</summary>
    public event Action? Exited;

    /// <summary>Whether the calling code runs in this process.</summary>
    public bool IsCurrent => SchedulingContext.Ambient == Library;

    /// <summary>Whether the main function has returned.</summary>
    public bool IsCompleted { get; set; }

    /// <summary>
    /// Whether the process keeps working after its main function has returned, as a generic host or an actor system does.
    /// </summary>
    public bool IsService { get; set; }

    public bool HasHost { get; set; }

    /// <summary>The web server of the process's host, once it has started. Only ActorQuorum.TestKit.Hosting knows its type.</summary>
    public object? WebServer { get; set; }

    /// <summary>Whether the process is building or starting a .NET generic host.</summary>
    public bool IsStartingHost { get; set; }

    /// <summary>The implicit sender while the test runs its own code in this process, such as Akka.TestKit's TestActor.</summary>
    public ActorCell? TestActor { get; set; }

    /// <summary>The action that begins a graceful shutdown, or null if the program has no generic host.</summary>
    public Action? RequestStop { get; set; }

    private Simulation Simulation => Host.Cluster.Simulation;

    /// <summary>Runs the user's code in the next step.</summary>
    public void Start(Action work)
    {
        Simulation.ThreadId = Environment.CurrentManagedThreadId;
        Process.After(TimeSpan.Zero, () => RunAsMain(work));
    }

    /// <summary>Runs the user's code within the current step.</summary>
    public void RunAsMain(Action work) => Run(_main, work);

    /// <summary>Runs an action in this process now. An exception from the action is treated as unhandled.</summary>
    public void Run(SynchronizationContext? context, Action action)
    {
        if (Process.IsStopped) return;
        var previous = SynchronizationContext.Current;
        var previousAmbient = SchedulingContext.Ambient;
        SynchronizationContext.SetSynchronizationContext(context);
        SchedulingContext.Ambient = Library;
        try
        {
            Host.Thread.Run(action);
        }
        catch (Exception error)
        {
            // The end of the step throws the exception to the test.
            Fail(error);
        }

        SchedulingContext.Ambient = previousAmbient;
        SynchronizationContext.SetSynchronizationContext(previous);
    }

    /// <summary>Runs an action in a later step, after a small random delay.</summary>
    public void RunLater(Action action)
    {
        if (Host.Thread.CheckCurrent()) Process.After(Host.Random.Below(s_maxTaskDelay), action);
    }

    /// <summary>
    /// Kills the process. Unlike <see cref="Exit"/>, this also excuses its unobserved exceptions, because the process might have awaited
    /// their tasks later.
    /// </summary>
    public void Crash()
    {
        Threads.HasCrashed.Value = true;
        Exit();
    }

    public void Exit()
    {
        if (Process.IsStopped) return;
        Process.Crash();
        Calls.OnEnded();
        Timers.Dispose();
        Exited?.Invoke();
    }

    /// <summary>Runs an application until it has stopped, and then ends the process.</summary>
    public async Task ExitAfterAsync(Func<Task> application)
    {
        try
        {
            await application();
            if (Process.IsStopped) return;
            IsCompleted = true;
            Library.Note(IsStartingHost ? "exits without having started a host, perhaps after a caught exception" : "has stopped");
            Exit();
        }
        catch (Exception error)
        {
            // The exception would end a real process.
            Fail(error);
        }
    }

    /// <summary>
    /// Handles an unhandled exception, which would terminate a real process. It fails the test, unless a cluster outage caused it and the
    /// fault search (a randomized test) restarts the program.
    /// </summary>
    public void Fail(Exception error)
    {
        if (Process.IsStopped) return;
        if (error is GuaranteeViolationException) Host.Fail(error);
        else if (IsOutage(error) && Host.Observer?.TryRestart(Name) == true) Library.Note($"exits: {error.Message}");
        else Host.Fail($"{Name} failed: {UserSite.Explain(error)}", error);
        Crash();
    }

    /// <inheritdoc cref="UserHost.OnSwallowedException"/>
    public void OnSwallowedException(Exception error, bool isUserError) => Host.OnSwallowedException(error, Name, isUserError);

    private bool IsOutage(Exception error) => UserHost.IsOutage(error)
        || (HasFailedHttpRequest && error is HttpRequestException or TaskCanceledException { InnerException: TimeoutException });

    private SimulatedProcess CreateProcess(SimulatedProcess? within) => new(Simulation, new(Simulation))
    {
        Host = within, Accepts = Accepts, BeforeMailboxRuns = Actors.ReportFailedChildren, RunStep = Threads.RunStep, Stepped = EndStep,
    };

    private void EndStep()
    {
        Host.Statics?.CheckMutexes(Name, Simulation.Now);
        Host.ThrowIfFailed();
    }

    /// <summary>
    /// Returns whether a mailbox, or a timer if <paramref name="mailbox"/> is null, may be scheduled now. Mailboxes that the test activates
    /// from another thread are deferred, and any other work from another thread fails the run.
    /// </summary>
    private bool Accepts(IRunnable? mailbox)
    {
        if (mailbox is null) return Host.Thread.CheckCurrent();

        // On another thread the mailbox never runs now: either it is deferred, or CheckCurrent records the wrong thread and returns false.
        if (!Host.Thread.IsCurrent) return !Host.TryDeferWorkFromTest(() => Process.Execute(mailbox)) && Host.Thread.CheckCurrent();
        Actors.Inspect(mailbox);
        return true;
    }

    private sealed class MainContext(UserProcess process) : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => process.RunLater(() => process.Run(this, () => d(state)));
    }
}
