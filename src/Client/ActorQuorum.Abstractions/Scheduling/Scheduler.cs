using System.Runtime.CompilerServices;
using System.Security.Cryptography;

namespace ActorQuorum.Scheduling;

/// <summary>
/// The access point to the thread pool, the clock and random IDs for the client, locks and singletons, so that the same code can run in a
/// deterministic simulation. In production, each member calls the .NET API that it wraps. In a simulation, it uses the thread's
/// <see cref="SchedulingContext"/>. Code that the simulator runs must therefore use these members instead of the wrapped APIs.
/// </summary>
internal static class Scheduler
{
    public static bool IsSimulated => Context is not null;

    public static TimeProvider Time => Context?.Time ?? TimeProvider.System;

    public static DateTime UtcNow => Context?.Time.GetUtcNow().UtcDateTime ?? DateTime.UtcNow;

    /// <inheritdoc cref="SchedulingContext.ProcessName"/>
    public static string? ProcessName => Context?.ProcessName;

    /// <summary>
    /// The options for a <c>TaskCompletionSource</c> whose continuations must not run inline. They are empty under a simulation's
    /// <see cref="SchedulingContext.Ambient"/> context (one that is set for the thread without being its synchronization context), which
    /// defers continuations itself.
    /// </summary>
    public static TaskCreationOptions ContinueLater =>
        SchedulingContext.Ambient is null ? TaskCreationOptions.RunContinuationsAsynchronously : TaskCreationOptions.None;

    private static SchedulingContext? Context => SchedulingContext.Ambient ?? SynchronizationContext.Current as SchedulingContext;

    /// <summary>
    /// Returns an equivalent clock whose timers fire without the thread pool, or null if there is none, as for a test's fake clock.
    /// </summary>
    public static TimeProvider? GetUrgent(TimeProvider time) => time == TimeProvider.System ? UrgentTime.Instance : Context?.UrgentTime;

    public static ulong NewId() => Context?.NewId() ?? BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    /// <summary>Wraps <see cref="Task.Run(Func{Task})"/>.</summary>
    public static Task Run(Func<Task> work) => Context is null ? Task.Run(work) : StartLaterAsync(work).Unwrap();

    /// <inheritdoc cref="Run(Func{Task})"/>
    public static Task<T> Run<T>(Func<Task<T>> work) => Context is null ? Task.Run(work) : StartLaterAsync(work).Unwrap();

    /// <summary>Starts fire-and-forget work that does not inherit the caller's trace or log scope.</summary>
    public static void Detach<T>(Func<T, Task> work, T state)
    {
        if (Context is null) ThreadPool.UnsafeQueueUserWorkItem(static job => _ = job.work(job.state), (work, state), preferLocal: false);
        else _ = Run(() => work(state));
    }

    /// <summary>Wraps <see cref="ThreadPool.UnsafeQueueUserWorkItem(IThreadPoolWorkItem, bool)"/>.</summary>
    public static void Queue(IThreadPoolWorkItem work)
    {
        if (Context is { } context) context.Post(static work => ((IThreadPoolWorkItem)work!).Execute(), work);
        else ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);
    }

    /// <summary>Runs a long computation on a new thread. In the simulator, it takes no time.</summary>
    public static Task<T> RunOnNewThread<T>(Func<T> work) => Context is null
        ? Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
        : Task.FromResult(work());

    /// <summary>Runs work outside the caller's synchronization context, and blocks for its result.</summary>
    public static T Wait<T>(Func<Task<T>> work)
    {
        var task = Run(work);
        Context?.Block(task);
        return task.GetAwaiter().GetResult();
    }

    /// <inheritdoc cref="Wait{T}"/>
    public static void Wait(Func<Task> work)
    {
        var task = Run(work);
        Context?.Block(task);
        task.GetAwaiter().GetResult();
    }

    /// <summary>Blocks until a task completes. Returns false if the timeout elapses first.</summary>
    public static bool TryWait(Task task, TimeSpan timeout)
    {
        if (Context is not { } context) return Task.WaitAny([task], timeout) == 0;
        context.Block(task.EndsWithinAsync(timeout, context.Time));
        return task.IsCompleted;
    }

    /// <inheritdoc cref="SchedulingContext.Stabilize"/>
    public static string Stabilize(string id) => SchedulingContext.Ambient?.Stabilize(id) ?? id;

    /// <summary>Disposes an object synchronously. Throws in a simulation, which must not be blocked.</summary>
    public static void Dispose(IAsyncDisposable disposable)
    {
        if (Context is not null)
            throw new InvalidOperationException($"{disposable.GetType().Name}.Dispose would block the simulation: write 'await using'");
        Task.Run(() => disposable.DisposeAsync().AsTask()).GetAwaiter().GetResult();
    }

    /// <summary>Wraps <see cref="CancellationTokenSource.CancelAsync"/>.</summary>
    public static Task SignalAsync(this CancellationTokenSource source)
    {
        if (Context is not { } context) return source.CancelAsync();
        context.Cancel(source);
        return Task.CompletedTask;
    }

    /// <summary>Cancels the source, and disposes it after its callbacks have run.</summary>
    public static async Task SignalAndDisposeAsync(this CancellationTokenSource source)
    {
        using (source) await source.SignalAsync().AnyContext();
    }

    /// <summary>
    /// Use this on every await instead of <c>ConfigureAwait(false)</c>. In production it is the same as <c>ConfigureAwait(false)</c>. In a
    /// simulation it does the opposite and captures the <see cref="SchedulingContext"/>, so that the continuation runs on the simulator's
    /// thread instead of the real thread pool.
    /// </summary>
    public static ConfiguredTaskAwaitable AnyContext(this Task task, ConfigureAwaitOptions options = ConfigureAwaitOptions.None)
    {
        var continuesSynchronously = task.IsCompleted && !options.HasFlag(ConfigureAwaitOptions.ForceYielding);
        return task.ConfigureAwait(
            PrepareCapture(continuesSynchronously) ? options | ConfigureAwaitOptions.ContinueOnCapturedContext : options);
    }

    /// <inheritdoc cref="AnyContext(Task, ConfigureAwaitOptions)"/>
    public static ConfiguredTaskAwaitable<T> AnyContext<T>(this Task<T> task) => task.ConfigureAwait(PrepareCapture(task.IsCompleted));

    /// <inheritdoc cref="AnyContext(Task, ConfigureAwaitOptions)"/>
    public static ConfiguredValueTaskAwaitable AnyContext(this ValueTask task) => task.ConfigureAwait(PrepareCapture(task.IsCompleted));

    /// <inheritdoc cref="AnyContext(Task, ConfigureAwaitOptions)"/>
    public static ConfiguredValueTaskAwaitable<T> AnyContext<T>(this ValueTask<T> task) =>
        task.ConfigureAwait(PrepareCapture(task.IsCompleted));

    /// <inheritdoc cref="AnyContext(Task, ConfigureAwaitOptions)"/>
    public static ConfiguredCancelableAsyncEnumerable<T> AnyContext<T>(this IAsyncEnumerable<T> items) =>
        items.ConfigureAwait(Context is not null);

    /// <summary>
    /// Returns whether an await must capture the synchronization context, which is the case only in a simulation. An await can capture only
    /// the current context, so if it is about to suspend, the simulation's ambient context is first made current. That lasts until the
    /// awaiting method yields.
    /// </summary>
    private static bool PrepareCapture(bool continuesSynchronously)
    {
        if (SchedulingContext.Ambient is not { } ambient) return SynchronizationContext.Current is SchedulingContext;
        if (!continuesSynchronously) SynchronizationContext.SetSynchronizationContext(ambient);
        return true;
    }

    private static async Task<T> StartLaterAsync<T>(Func<T> start)
    {
        await Task.CompletedTask.AnyContext(ConfigureAwaitOptions.ForceYielding);
        return start();
    }
}
