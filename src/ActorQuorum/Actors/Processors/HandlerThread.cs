using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Processors;

/// <summary>
/// A job that calls handlers through <see cref="HandlerThread.Call"/>. It must not change its own fields during a call, because a call that
/// hangs is abandoned, and may continue after the job has ended.
/// </summary>
internal interface IHandlerJob
{
    /// <summary>Whether the cluster's writes wait for this job.</summary>
    bool IsUrgent { get; }

    void Run();

    /// <summary>
    /// Called once, on any thread: after <see cref="Run"/> has returned, or when one of the job's calls has timed out and was abandoned.
    /// </summary>
    void End(bool hasHung);
}

/// <summary>Runs the processors (users' command handlers) of a node on a dedicated thread, one call at a time, with a watchdog.</summary>
/// <remarks>
/// .NET cannot abort a thread, so a handler that exceeds <see cref="TimeLimit"/> is abandoned together with its thread, and the queue
/// continues on a new thread. The queue has no limit of its own, because <see cref="ProcessorGate"/> and <see cref="OutcomeCheck"/> limit
/// the jobs that they add.
/// </remarks>
internal sealed class HandlerThread(
    ActorHost host, ReplicaView replica, NodeOptions options, SnapshotFiles? snapshotFiles, ProblemRegistry problems) : IDisposable
{
    public const string Name = "handlers";

    /// <summary>A node keeps at most this many threads for the hung calls of one processor.</summary>
    public const int MaxHungCalls = 8;

    private static readonly TimeSpan s_minTimeLimit = TimeSpan.FromSeconds(5);

    /// <summary>The part of the request timeout that is reserved for replicating the failure of a handler that has timed out.</summary>
    private static readonly TimeSpan s_responseTime = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// A command that has hung repeatedly gets another attempt after this time, because the data that made it hang may have changed.
    /// </summary>
    private static readonly TimeSpan s_hungCommandPause = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Queue<IHandlerJob> _jobs = new();
    private readonly List<RunningCall> _hung = [];
    private IDiskThread? _thread;
    private RunningCall? _call;
    private int _urgentJobs;

    public TimeSpan TimeLimit { get; } = TimeSpan.Max(s_minTimeLimit, options.Limits.RequestTimeout - s_responseTime);

    /// <summary>Records the running call in a file, so that a restarted node does not repeat a call that crashed the process.</summary>
    public HandlerCrashMarker CrashMarker { get; } = new(snapshotFiles?.Files, options.DataDirectory);

    public ProcessorProblems Problems { get; } = new(host, replica, problems);

    /// <summary>Whether an urgent job is queued or running. The other jobs should then make no further calls.</summary>
    public bool HasUrgentJob => Volatile.Read(ref _urgentJobs) > 0;

    public int CountHungCalls(string processor)
    {
        lock (_gate) return _hung.Count == 0 ? 0 : FindHungCalls(processor, payload: null).Count;
    }

    /// <summary>
    /// A circuit breaker: returns whether this command has at least two hung calls, the last one recent, so that it should be rejected. One
    /// hang is tolerated because it can be transient, but each further attempt would block all writes again.
    /// </summary>
    public bool HangsRepeatedly(string processor, ReadOnlyMemory<byte> payload)
    {
        lock (_gate)
        {
            return _hung.Count > 0 && FindHungCalls(processor, payload) is [_, .., var last]
                && host.Now - last.CountedUntil < s_hungCommandPause;
        }
    }

    public void Add(IHandlerJob job)
    {
        lock (_gate)
        {
            _jobs.Enqueue(job);
            if (job.IsUrgent) _urgentJobs++;
            if (_jobs.Count == 1) Start(job);
        }
    }

    /// <summary>
    /// Calls a handler for the running job. If the watchdog abandons the call meanwhile, this method throws instead of returning to the
    /// job.
    /// </summary>
    public T Call<T>(string processor, ReadOnlyMemory<byte> payload, Func<T> call)
    {
        var running = new RunningCall(processor, payload) { CountedUntil = host.Now };
        lock (_gate) _call = running;
        try
        {
            return call();
        }
        finally
        {
            OnReturned(running);
        }
    }

    /// <summary>
    /// The watchdog: abandons a call that has exceeded the time limit. A pause of the whole process counts as at most one election timeout.
    /// </summary>
    public void Tick()
    {
        Problems.Tick();
        lock (_gate)
        {
            if (_call is not { } call) return;
            var now = host.Now;
            call.Duration += TimeSpan.Min(now - call.CountedUntil, options.Election.Timeout);
            call.CountedUntil = now;
            if (call.Duration < TimeLimit) return;
            _call = null;
            _hung.Add(call);
            Problems.OnHung(call.Processor, TimeLimit);
            _thread!.Abandon();
            _thread = host.StartDiskThread(Name);
            _thread.Run(write: CrashMarker.End, flush: static () => { }, done: () => EndJob(hasHung: true));
        }
    }

    public void Dispose() => CrashMarker.Dispose();

    private List<RunningCall> FindHungCalls(string processor, ReadOnlyMemory<byte>? payload) =>
        _hung.FindAll(call => call.Processor == processor && (payload is not { } bytes || call.Payload.Span.SequenceEqual(bytes.Span)));

    private void OnReturned(RunningCall call)
    {
        lock (_gate)
        {
            if (_call == call)
            {
                _call = null;
                return;
            }

            _hung.Remove(call);
            if (_hung.Count == 0) Problems.OnAllReturned();
        }

        throw new CallAbandonedException();
    }

    private void Start(IHandlerJob job)
    {
        var isComplete = false;

        // A disk thread serves as the dedicated thread, because the simulator runs it in virtual time. A job has nothing to flush.
        _thread ??= host.StartDiskThread(Name);
        _thread.Run(write: () => isComplete = TryRun(job), flush: static () => { }, done: () =>
        {
            if (isComplete) EndJob(hasHung: false);
        });
    }

    private bool TryRun(IHandlerJob job)
    {
        try
        {
            job.Run();
            CrashMarker.End();
            return true;
        }
        catch (CallAbandonedException)
        {
            return false;
        }
    }

    private void EndJob(bool hasHung)
    {
        IHandlerJob ended;
        lock (_gate)
        {
            ended = _jobs.Dequeue();
            if (ended.IsUrgent) _urgentJobs--;
            if (_jobs.TryPeek(out var next)) Start(next);
        }

        ended.End(hasHung);
    }

    private sealed class RunningCall(string processor, ReadOnlyMemory<byte> payload)
    {
        public string Processor => processor;

        public ReadOnlyMemory<byte> Payload => payload;

        public TimeSpan Duration { get; set; }

        /// <summary>The time up to which <see cref="Duration"/> has been accumulated.</summary>
        public TimeSpan CountedUntil { get; set; }
    }

    private sealed class CallAbandonedException : Exception;
}
