using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Dispatch;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>
/// Intercepts the work that a simulated application queues to the .NET thread pool, so that the simulation's seed decides when it runs.
/// .NET has no public hook for this, so the class relies on private members of the runtime.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>.NET puts most work into the current thread's local work-stealing queue. <see cref="Attach"/> installs a local queue that is not
/// registered with the pool, so that no pool thread can steal from it.</item>
/// <item>Work that goes to the pool's global queue cannot be taken back, so a <see cref="PoolGuest"/> holds up the pool thread that
/// dequeues it.</item>
/// <item>The runtime's enqueue event does not say which queue will be used. <see cref="Expect"/> therefore writes a placeholder into the
/// next slot of the local queue. If the placeholder is overwritten, the work was local; otherwise it went to the global queue.</item>
/// </list>
/// </remarks>
internal sealed class PoolCapture
{
    private const string LocalsType = "System.Threading.ThreadPoolWorkQueueThreadLocals";

    private readonly FieldInfo _currentLocals;
    private readonly FieldInfo _slots;
    private readonly FieldInfo _tail;
    private readonly object _locals;
    private readonly object _queue;
    private readonly Func<object?> _pop;
    private readonly Action _refreshLoggingEnabled;
    private readonly Action<Task, Thread?> _runTask =
        PrivateMembers.GetMethod<Action<Task, Thread?>>(typeof(Task), null, "ExecuteDirectly");

    private (PoolGuest Guest, object?[] Slots, int Index)? _placeholder;

    public PoolCapture()
    {
        var localsType = Type.GetType(LocalsType) ?? throw PrivateMembers.CreateMissingMemberError(typeof(Task), LocalsType);
        var pool = PrivateMembers.GetField(typeof(ThreadPool), "s_workQueue").GetValue(null)!;
        var localQueue = PrivateMembers.GetField(localsType, "workStealingQueue");
        var queueType = localQueue.FieldType;
        _currentLocals = PrivateMembers.GetField(localsType, "threadLocals");
        _slots = PrivateMembers.GetField(queueType, "m_array");
        _tail = PrivateMembers.GetField(queueType, "m_tailIndex");
        _queue = Activator.CreateInstance(queueType, nonPublic: true)!;
        _pop = PrivateMembers.GetMethod<Func<object?>>(queueType, _queue, "LocalPop");
        _refreshLoggingEnabled = PrivateMembers.GetMethod<Action>(pool.GetType(), pool, "RefreshLoggingEnabled");

        // PoolGuest looks for this method in stack traces, so check that it exists.
        _ = PrivateMembers.GetMethod<Action<ExecutionContext, ContextCallback, object>>(
            typeof(ExecutionContext), null, PoolGuest.NestedRun);

        // Bypass the constructor, which would register the queue with the pool, and suppress the finalizer, which would unregister it.
        _locals = RuntimeHelpers.GetUninitializedObject(localsType);
#pragma warning disable CA1816
        GC.SuppressFinalize(_locals);
#pragma warning restore CA1816
        localQueue.SetValue(_locals, _queue);
        PrivateMembers.GetField(localsType, "assignedGlobalWorkItemQueue").SetValue(_locals, PrivateMembers.Read(pool, "workItems"));
    }

    /// <summary>The work items that were captured in the local queue. <see cref="Execute"/> runs one.</summary>
    public List<object> Ready { get; } = [];

    /// <summary>
    /// The work items that went to the global queue. They must run in this order, because a later item may not get a pool thread until an
    /// earlier one has finished.
    /// </summary>
    public Queue<PoolGuest> Guests { get; } = [];

    /// <summary>Installs the capturing queue on the current thread, and returns the previous state for <see cref="Detach"/>.</summary>
    public object? Attach()
    {
        var previous = _currentLocals.GetValue(null);
        _currentLocals.SetValue(null, _locals);
        _refreshLoggingEnabled();
        return previous;
    }

    public void Detach(object? previous)
    {
        _currentLocals.SetValue(null, previous);
        Collect();
    }

    /// <summary>
    /// Called just before a work item is queued. <paramref name="id"/> is null if the work does not belong to the simulated application.
    /// </summary>
    public void Expect(long? id)
    {
        ResolvePlaceholder();
        if (id is null) return;
        var guest = PoolGuest.Expect(id.Value);
        var slots = GetSlots();
        var index = (int)_tail.GetValue(_queue)! & (slots.Length - 1);
        slots[index] = guest;
        _placeholder = (guest, slots, index);
    }

    /// <summary>
    /// Moves newly queued work to <see cref="Ready"/> and <see cref="Guests"/>. The current thread must have no
    /// <see cref="RuntimeEvents.Observer"/>.
    /// </summary>
    public void Collect()
    {
        ResolvePlaceholder();
        while (_pop() is { } work)
        {
            // A mailbox that is queued to the real pool belongs to the test's own actor system, so pass it on.
            if (work is Mailbox) ThreadPool.UnsafeQueueUserWorkItem((IThreadPoolWorkItem)work, preferLocal: false);
            else Ready.Add(work);
        }
    }

    public void Execute(object work)
    {
        if (work is Task task) _runTask(task, null);
        else ((IThreadPoolWorkItem)work).Execute();
    }

    private object?[] GetSlots() => (object?[])_slots.GetValue(_queue)!;

    /// <summary>Determines which queue the previous work item went to, by checking whether its placeholder was overwritten.</summary>
    private void ResolvePlaceholder()
    {
        if (_placeholder is not var (guest, slots, index)) return;
        _placeholder = null;

        // The item went to the local queue if it has overwritten the placeholder, or has made that queue grow into a new array.
        if (slots[index] != guest || slots != GetSlots())
        {
            guest.Dismiss();
            return;
        }

        slots[index] = null;
        Guests.Enqueue(guest);
    }
}
