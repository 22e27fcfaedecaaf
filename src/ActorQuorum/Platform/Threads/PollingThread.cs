using System.Runtime.CompilerServices;

namespace ActorQuorum.Platform.Threads;

/// <summary>
/// In <c>aq</c>, an operation on a socket or a pipe continues on a thread that polls many sockets. Code that may then block, compute or
/// loop must leave that thread first.
/// </summary>
internal static class PollingThread
{
    /// <summary>Continues on the thread pool.</summary>
    public static ConfiguredTaskAwaitable LeaveAsync() => Task.CompletedTask.ConfigureAwait(
        Thread.CurrentThread.IsThreadPoolThread ? ConfigureAwaitOptions.None : ConfigureAwaitOptions.ForceYielding);
}
