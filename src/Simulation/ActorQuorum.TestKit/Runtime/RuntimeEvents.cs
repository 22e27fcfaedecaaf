using System.Collections.Concurrent;
using System.Diagnostics.Tracing;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>
/// The ways in which application code can <i>escape</i> the deterministic simulator, by using a real resource that the seed does not
/// control.
/// </summary>
internal enum EscapeKind
{
    Timer,
    NewThread,
    BlockingWait,
    Socket,
}

/// <summary>
/// Is notified synchronously when code on the current thread is about to use a real timer, thread, socket or the thread pool, or throws an
/// exception. .NET swallows any exception that these methods throw.
/// </summary>
internal interface IThreadObserver
{
    void OnEscape(EscapeKind kind);

    void OnTimer(StartedTimer timer);

    void OnPoolWork(long id);

    void OnThrown(Exception error);
}

/// <summary>
/// Listens to the .NET runtime's diagnostic events (<c>EventSource</c>), so that the simulator notices when application code uses timers,
/// threads, sockets or the thread pool. The events are raised synchronously on the thread that causes them, and are passed to that thread's
/// <see cref="Observer"/>. They are enabled only while simulated applications run.
/// </summary>
internal sealed class RuntimeEvents : EventListener
{
    private const int SynchronousWait = 1;

    /// <summary>
    /// The event sources to enable, with their keyword masks: 0x12 selects thread pool and thread transfer events, 0x1 selects task
    /// transfer events, and zero selects all.
    /// </summary>
    private static readonly Dictionary<string, long> s_keywords = new()
    {
        ["System.Diagnostics.Eventing.FrameworkEventSource"] = 0x12,
        ["System.Threading.Tasks.TplEventSource"] = 0x1,
        ["System.Net.Sockets"] = 0,
        ["System.Net.NameResolution"] = 0,
    };

    private static readonly ConcurrentQueue<EventSource> s_sources = [];
    private static readonly Lock s_gate = new();
    private static RuntimeEvents? s_listener;
    private static volatile int s_users;

    [field: ThreadStatic]
    public static IThreadObserver? Observer { get; set; }

    /// <summary>Enables the events. Calls are reference counted, so each must be paired with a call to <see cref="Disable"/>.</summary>
    public static void Enable()
    {
        lock (s_gate)
        {
            if (s_users++ > 0) return;
            if (s_listener is null) AppDomain.CurrentDomain.FirstChanceException += (_, thrown) => Observer?.OnThrown(thrown.Exception);
            s_listener ??= new();
            foreach (var source in s_sources) s_listener.Enable(source);
        }
    }

    public static void Disable()
    {
        lock (s_gate)
        {
            if (--s_users > 0) return;
            foreach (var source in s_sources) s_listener!.DisableEvents(source);
        }
    }

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (!s_keywords.ContainsKey(eventSource.Name)) return;
        s_sources.Enqueue(eventSource);
        if (s_users > 0) Enable(eventSource);
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (Observer is not { } observer)
        {
            // The second event is raised just before a timer's callback.
            if (eventData is { EventName: "ThreadPoolDequeueWork" or "ThreadTransferReceive", Payload: [long dequeued, ..] })
                PoolGuest.OnDequeued(dequeued);
            return;
        }

        if (eventData is { EventName: "ThreadPoolEnqueueWork", Payload: [long queued] }) observer.OnPoolWork(queued);

        // .NET raises this event when a timer is started.
        else if (eventData is { EventName: "ThreadTransferSend", Payload: [long id, ..] })
            observer.OnTimer(new(id, DueTimeMs: GetNumber(eventData, "intInfo1"), PeriodMs: Math.Max(0, GetNumber(eventData, "intInfo2"))));
        else if (Classify(eventData) is { } escape) observer.OnEscape(escape);
    }

    private static EscapeKind? Classify(EventWrittenEventArgs written) => written.EventName switch
    {
        "TaskWaitBegin" when GetNumber(written, "Behavior") == SynchronousWait => EscapeKind.BlockingWait,
        "TaskScheduled" when (GetNumber(written, "TaskCreationOptions") & (int)TaskCreationOptions.LongRunning) != 0 =>
            EscapeKind.NewThread,
        "ConnectStart" or "AcceptStart" or "ResolutionStart" => EscapeKind.Socket,
        _ => null,
    };

    private static int GetNumber(EventWrittenEventArgs written, string name) => (int)written.Payload![written.PayloadNames!.IndexOf(name)]!;

    private void Enable(EventSource source) => EnableEvents(source, EventLevel.Verbose, (EventKeywords)s_keywords[source.Name]);
}
