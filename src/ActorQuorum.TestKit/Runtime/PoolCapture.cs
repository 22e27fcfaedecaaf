using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Dispatch;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>Collects the work that a program gives to the thread pool, so that the seed decides when it runs.</summary>
/// <remarks>
/// .NET has no public way to do that. But it puts most work into the current thread's own queue. So a program gets a queue that the pool
/// does not know. Work for the pool's shared queue cannot be taken back, and becomes a <see cref="PoolGuest"/>. .NET's event does not say
/// which queue it will use. So the guest is put into the own queue's next slot, where work for that queue overwrites it.
/// </remarks>
internal sealed class PoolCapture
{
    private static readonly Lazy<Members> s_members = new(() => new());

    private readonly Members _members = s_members.Value;
    private readonly object _locals;
    private readonly object _queue;
    private readonly Func<object?> _pop;
    private (PoolGuest Guest, object?[] Slots, int Index)? _undecided;

    public PoolCapture()
    {
        _queue = Activator.CreateInstance(_members.OwnQueue.FieldType, nonPublic: true)!;
        _pop = PrivateMembers.GetMethod<Func<object?>>(_queue.GetType(), _queue, "LocalPop");

        // The constructor would register the queue with the pool, and the finalizer would remove it.
        _locals = RuntimeHelpers.GetUninitializedObject(_members.Current.FieldType);
#pragma warning disable CA1816
        GC.SuppressFinalize(_locals);
#pragma warning restore CA1816
        _members.OwnQueue.SetValue(_locals, _queue);
        _members.AssignedQueue.SetValue(_locals, _members.SharedQueue);
    }

    /// <summary>The work from the own queue. <see cref="Execute"/> runs it.</summary>
    public List<object> Ready { get; } = [];

    /// <summary>They must run in this order, because a later one may have no thread before an earlier one has ended.</summary>
    public Queue<PoolGuest> Guests { get; } = [];

    /// <summary>Gives the queue to the current thread, and returns the argument for <see cref="Detach"/>.</summary>
    public object? Attach()
    {
        var previous = _members.Current.GetValue(null);
        _members.Current.SetValue(null, _locals);
        _members.NoticeListeners();
        return previous;
    }

    public void Detach(object? previous)
    {
        _members.Current.SetValue(null, previous);
        Collect();
    }

    /// <summary>Called just before work is queued. The id is null if the work does not belong to the program.</summary>
    public void Expect(long? id)
    {
        Decide();
        if (id is null) return;
        var guest = PoolGuest.Expect(id.Value);
        var slots = GetSlots();
        var index = (int)_members.Tail.GetValue(_queue)! & (slots.Length - 1);
        slots[index] = guest;
        _undecided = (guest, slots, index);
    }

    /// <summary>Moves new work to <see cref="Ready"/> and <see cref="Guests"/>. The thread must have no observer.</summary>
    public void Collect()
    {
        Decide();
        while (_pop() is { } work)
        {
            // A mailbox in the pool belongs to the test's own actor system.
            if (work is Mailbox) ThreadPool.UnsafeQueueUserWorkItem((IThreadPoolWorkItem)work, preferLocal: false);
            else Ready.Add(work);
        }
    }

    public void Execute(object work)
    {
        if (work is Task task) _members.RunTask(task, null);
        else ((IThreadPoolWorkItem)work).Execute();
    }

    private object?[] GetSlots() => (object?[])_members.Slots.GetValue(_queue)!;

    private void Decide()
    {
        if (_undecided is not var (guest, slots, index)) return;
        _undecided = null;
        if (slots[index] != guest || slots != GetSlots())
        {
            guest.Dismiss();
            return;
        }

        slots[index] = null;
        Guests.Enqueue(guest);
    }

    private sealed class Members
    {
        private const string LocalsType = "System.Threading.ThreadPoolWorkQueueThreadLocals";

        public Members()
        {
            var locals = Type.GetType(LocalsType) ?? throw PrivateMembers.Lacks(typeof(Task), LocalsType);
            var pool = PrivateMembers.GetField(typeof(ThreadPool), "s_workQueue").GetValue(null)!;
            Current = PrivateMembers.GetField(locals, "threadLocals");
            OwnQueue = PrivateMembers.GetField(locals, "workStealingQueue");
            AssignedQueue = PrivateMembers.GetField(locals, "assignedGlobalWorkItemQueue");
            Slots = PrivateMembers.GetField(OwnQueue.FieldType, "m_array");
            Tail = PrivateMembers.GetField(OwnQueue.FieldType, "m_tailIndex");
            SharedQueue = PrivateMembers.GetField(pool.GetType(), "workItems").GetValue(pool)!;
            NoticeListeners = PrivateMembers.GetMethod<Action>(pool.GetType(), pool, "RefreshLoggingEnabled");

            _ = PrivateMembers.GetMethod<Action<ExecutionContext, ContextCallback, object>>(
                typeof(ExecutionContext), null, PoolGuest.NestedRun);

            // The names in .NET 11 and in .NET 10.
            RunTask = PrivateMembers.GetMethod<Action<Task, Thread?>>(typeof(Task), null, "ExecuteDirectly", "ExecuteFromThreadPool");
        }

        public FieldInfo Current { get; }

        public FieldInfo OwnQueue { get; }

        public FieldInfo AssignedQueue { get; }

        public FieldInfo Slots { get; }

        public FieldInfo Tail { get; }

        public object SharedQueue { get; }

        public Action NoticeListeners { get; }

        public Action<Task, Thread?> RunTask { get; }
    }
}
