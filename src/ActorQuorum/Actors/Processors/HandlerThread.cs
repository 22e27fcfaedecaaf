using ActorQuorum.Platform.Threads;
using ActorQuorum.Replicas;

namespace ActorQuorum.Actors.Processors;

/// <summary>Work that calls handlers through <see cref="HandlerThread.Call"/>. It must not change its own fields during a call.</summary>
internal interface IHandlerJob
{
    /// <summary>Whether the cluster's writes wait for this job.</summary>
    bool IsUrgent { get; }

    void Run();

    /// <summary>Called once, on any thread: after <see cref="Run"/>, or when one of its calls has been given up.</summary>
    void End(bool hasHung);
}

/// <summary>
/// Runs all handlers of a node, one at a time. .NET cannot abort a thread. So if a handler exceeds its time, it keeps that thread, and the
/// work continues on a new one. The <see cref="ProcessorGate"/> and the <see cref="OutcomeCheck"/> limit their own jobs.
/// </summary>
internal sealed class HandlerThread : IDisposable
{
    public const string Name = "handlers";

    /// <summary>A node keeps at most this many threads for the hung calls of one processor.</summary>
    public const int MaxHungCalls = 8;

    private static readonly TimeSpan s_minTimeLimit = TimeSpan.FromSeconds(5);

    /// <summary>The part of a request's time that remains for logging the failure of its handler.</summary>
    private static readonly TimeSpan s_answerTime = TimeSpan.FromMilliseconds(500);

    /// <summary>A command that hangs repeatedly gets another attempt after this time, because the keys that it reads can change.</summary>
    private static readonly TimeSpan s_hungCommandPause = TimeSpan.FromMinutes(1);

    private readonly ActorHost _context;
    private readonly TimeSpan _maxTickTime;
    private readonly Lock _gate = new();
    private readonly Queue<IHandlerJob> _jobs = new();
    private readonly List<RunningCall> _hung = [];
    private IDiskThread? _thread;
    private RunningCall? _call;
    private int _urgentJobs;

    public HandlerThread(ActorHost context, Replica node)
    {
        _context = context;
        _maxTickTime = node.Options.Election.Timeout;
        TimeLimit = new(Math.Max(s_minTimeLimit.Ticks, (node.Options.Limits.RequestTimeout - s_answerTime).Ticks));
        Note = new(node.Snapshots?.Files, node.Options.DataDirectory);
        Problems = new(context, node);
    }

    public TimeSpan TimeLimit { get; }

    public CallNote Note { get; }

    public ProcessorProblems Problems { get; }

    /// <summary>Whether an urgent job is queued or running. The other jobs should then make no further calls.</summary>
    public bool HasUrgentJob => Volatile.Read(ref _urgentJobs) > 0;

    public int CountHungCalls(string processor)
    {
        lock (_gate) return _hung.Count == 0 ? 0 : FindHungCalls(processor, payload: null).Count;
    }

    /// <summary>A circuit breaker for one command, whose retries would each block all writes. One hang alone can be transient.</summary>
    public bool HangsRepeatedly(string processor, ReadOnlyMemory<byte> payload)
    {
        lock (_gate)
        {
            return _hung.Count > 0 && FindHungCalls(processor, payload) is [_, .., var last]
                && _context.Now - last.CountedUntil < s_hungCommandPause;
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

    /// <summary>Makes a call for the running job. If the call is given up meanwhile, this method does not return to that job.</summary>
    public T Call<T>(string processor, ReadOnlyMemory<byte> payload, Func<T> call)
    {
        var running = new RunningCall(processor, payload) { CountedUntil = _context.Now };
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

    /// <summary>Gives up a call that has exceeded its time. A pause of the whole process counts only as one tick.</summary>
    public void Tick()
    {
        Problems.Tick();
        lock (_gate)
        {
            if (_call is not { } call) return;
            var now = _context.Now;
            call.Duration += TimeSpan.FromTicks(Math.Min((now - call.CountedUntil).Ticks, _maxTickTime.Ticks));
            call.CountedUntil = now;
            if (call.Duration < TimeLimit) return;
            _call = null;
            _hung.Add(call);
            Problems.OnHung(call.Processor, TimeLimit);
            _thread!.Abandon();
            _thread = _context.StartDisk(Name);
            _thread.Run(Note.End, static () => { }, () => EndJob(hasHung: true));
        }
    }

    public void Dispose() => Note.Dispose();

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

        throw new CallGivenUpException();
    }

    private void Start(IHandlerJob job)
    {
        var isComplete = false;
        _thread ??= _context.StartDisk(Name);
        _thread.Run(() => isComplete = TryRun(job), static () => { }, () =>
        {
            if (isComplete) EndJob(hasHung: false);
        });
    }

    private bool TryRun(IHandlerJob job)
    {
        try
        {
            job.Run();
            Note.End();
            return true;
        }
        catch (CallGivenUpException)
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

        public TimeSpan CountedUntil { get; set; }
    }

    private sealed class CallGivenUpException : Exception;
}
