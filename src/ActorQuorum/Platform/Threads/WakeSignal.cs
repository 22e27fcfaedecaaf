using System.Runtime.InteropServices;

namespace ActorQuorum.Platform.Threads;

/// <summary>
/// A signal that wakes one sleeping thread, such as a <see cref="DiskThread"/>, with low latency. On Linux it is a POSIX semaphore, because
/// the runtime's events wake a thread while holding a lock that it needs, which costs two more thread switches.
/// </summary>
#pragma warning disable CA1001 // A late Set must stay harmless, so the finalizer of the handle frees the event.
internal sealed partial class WakeSignal
#pragma warning restore CA1001
{
    /// <summary>A <c>sem_t</c> has at most 32 bytes, in glibc and in musl. It needs no clean-up.</summary>
    private readonly long[] _semaphore = GC.AllocateArray<long>(8, pinned: true);

    /// <summary>The fallback on other systems. It is not a SemaphoreSlim, which would spin before it blocks.</summary>
    private readonly AutoResetEvent? _event;

    public WakeSignal()
    {
        if (!OperatingSystem.IsLinux() || !TryInitialize()) _event = new(false);
    }

    public void Set()
    {
        if (_event is null) _ = Post(_semaphore);
        else _event.Set();
    }

    public void Wait()
    {
        if (_event is not null)
        {
            _event.WaitOne();
            return;
        }

        while (Take(_semaphore) != 0)
        {
            // A signal handler has interrupted the wait.
        }
    }

    private bool TryInitialize()
    {
        try
        {
            return Initialize(_semaphore, isShared: 0, value: 0) == 0;
        }
        catch (EntryPointNotFoundException)
        {
            // Before version 2.34, glibc has its semaphores in another library.
            return false;
        }
    }

    [LibraryImport("libc", EntryPoint = "sem_init")]
    private static partial int Initialize(Span<long> semaphore, int isShared, uint value);

    [LibraryImport("libc", EntryPoint = "sem_post")]
    private static partial int Post(Span<long> semaphore);

    [LibraryImport("libc", EntryPoint = "sem_wait")]
    private static partial int Take(Span<long> semaphore);
}
