using System.Runtime.CompilerServices;

namespace ActorQuorum.Platform.Threads;

/// <summary>
/// Supports .NET's inline socket completions, which the <c>aq</c> server enables. With them, the continuation of a socket or pipe operation
/// runs directly on a thread that polls many sockets, so code that may block, compute or loop must call <see cref="LeaveAsync"/> first.
/// </summary>
internal static class PollingThread
{
    public const string InlineVariable = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";

    /// <summary>Whether inline completions are enabled in this process. Otherwise every continuation needs the thread pool.</summary>
    public static bool IsInUse { get; set; } = OperatingSystem.IsLinux() && Environment.GetEnvironmentVariable(InlineVariable) == "1";

    /// <summary>Continues on the thread pool.</summary>
    public static ConfiguredTaskAwaitable LeaveAsync() => Task.CompletedTask.ConfigureAwait(
        Thread.CurrentThread.IsThreadPoolThread ? ConfigureAwaitOptions.None : ConfigureAwaitOptions.ForceYielding);
}
