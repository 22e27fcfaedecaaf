using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Dispatch;

namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>Keeps the tasks and continuations that a step gives to the thread pool on the simulation's thread.</summary>
/// <remarks>
/// .NET has no public way to do that. But it puts such work into the current thread's own queue, if the thread has one. So each step gets
/// a queue that the pool does not know. If a runtime lacks these private members, the work reaches the pool, and
/// <see cref="SimulationThread"/> reports it.
/// </remarks>
internal sealed class PoolCapture
{
    private const BindingFlags Any = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance;

    private static readonly Type? s_localsType = Type.GetType("System.Threading.ThreadPoolWorkQueueThreadLocals");
    private static readonly FieldInfo? s_current = s_localsType?.GetField("threadLocals", Any);
    private static readonly FieldInfo? s_ownQueue = s_localsType?.GetField("workStealingQueue", Any);
    private static readonly FieldInfo? s_sharedQueue = s_localsType?.GetField("assignedGlobalWorkItemQueue", Any);
    private static readonly MethodInfo? s_pop = s_ownQueue?.FieldType.GetMethod("LocalPop", Any, []);
    private static readonly MethodInfo? s_runTask = typeof(Task).GetMethod("ExecuteFromThreadPool", Any, [typeof(Thread)]);

    private readonly object _locals;
    private readonly Func<object?> _pop;
    private readonly Action<Task, Thread?> _runTask = s_runTask!.CreateDelegate<Action<Task, Thread?>>();

    private PoolCapture(object sharedQueue)
    {
        var queue = Activator.CreateInstance(s_ownQueue!.FieldType, nonPublic: true);
        _pop = s_pop!.CreateDelegate<Func<object?>>(queue);

        // The constructor would register the queue with the pool, and the finalizer would remove it.
        _locals = RuntimeHelpers.GetUninitializedObject(s_localsType!);
#pragma warning disable CA1816
        GC.SuppressFinalize(_locals);
#pragma warning restore CA1816
        s_ownQueue.SetValue(_locals, queue);
        s_sharedQueue!.SetValue(_locals, sharedQueue);
    }

    public static PoolCapture? TryCreate()
    {
        var pool = typeof(ThreadPool).GetField("s_workQueue", Any)?.GetValue(null);
        var shared = pool?.GetType().GetField("workItems", Any)?.GetValue(pool);
        var isKnown = s_current is not null && s_pop?.ReturnType == typeof(object) && s_runTask is not null;
        return isKnown && shared is not null && s_sharedQueue?.FieldType == shared.GetType() ? new(shared) : null;
    }

    /// <summary>Runs a step, and adds the work that it has queued to <paramref name="captured"/>, in order.</summary>
    public void Run(Action step, Queue<Action> captured)
    {
        var previous = s_current!.GetValue(null);
        s_current.SetValue(null, _locals);
        try
        {
            step();
        }
        finally
        {
            s_current.SetValue(null, previous);
            MoveTo(captured);
        }
    }

    private void MoveTo(Queue<Action> captured)
    {
        Stack<object>? queued = null;
        while (_pop() is { } newest) (queued ??= []).Push(newest);
        if (queued is null) return;
        foreach (var work in queued)
        {
            // A mailbox in the pool belongs to the test's own actor system.
            if (work is Mailbox) ThreadPool.UnsafeQueueUserWorkItem((IThreadPoolWorkItem)work, preferLocal: false);
            else captured.Enqueue(work is Task task ? () => _runTask(task, null) : ((IThreadPoolWorkItem)work).Execute);
        }
    }
}
