using System.Runtime.CompilerServices;

namespace ActorQuorum.Platform.Threads;

/// <summary>
/// In <c>aq</c>, an operation on a socket or a pipe continues on a thread that polls many sockets. Code that may then block, compute or
/// loop must leave that thread first.
/// </summary>
internal static class PollingThread
{
    public const string InlineVariable = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";

    /// <summary>Whether operations continue on that thread in this process. Otherwise each of them needs the thread pool.</summary>
    public static bool IsInUse { get; set; } = OperatingSystem.IsLinux() && Environment.GetEnvironmentVariable(InlineVariable) == "1";

    /// <summary>Continues on the thread pool.</summary>
    public static ConfiguredTaskAwaitable LeaveAsync() => Task.CompletedTask.ConfigureAwait(
        Thread.CurrentThread.IsThreadPoolThread ? ConfigureAwaitOptions.None : ConfigureAwaitOptions.ForceYielding);
}
