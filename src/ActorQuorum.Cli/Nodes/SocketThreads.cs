using System.Globalization;
using System.Net.Sockets;
using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// Enables .NET's inline socket completions on Linux, so that a peer's message is handled on the epoll thread without waking the thread
/// pool. Continuations of socket operations must then never block or loop without a limit, so only <c>aq</c> enables this, and only when it
/// runs a node. The same holds for the <see cref="ThreadPoolSizer"/>.
/// </summary>
internal static class SocketThreads
{
    private const string Inline = PollingThread.InlineVariable;
    private const string Count = "DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT";

    /// <summary>
    /// Call this before the first socket is used. It does nothing if the operator has set either of the two environment variables.
    /// </summary>
    public static void HandleInline()
    {
        ThreadPoolSizer.Enable();
        if (!OperatingSystem.IsLinux()) return;
        if ((Environment.GetEnvironmentVariable(Inline) ?? Environment.GetEnvironmentVariable(Count)) is not null) return;
        Environment.SetEnvironmentVariable(Inline, "1");
        Environment.SetEnvironmentVariable(Count, Math.Clamp(Environment.ProcessorCount / 2, 1, 8).ToString(CultureInfo.InvariantCulture));
        try
        {
            // The runtime reads these environment variables once, when the first socket is created.
            using var first = new Socket(SocketType.Stream, ProtocolType.Tcp);
            PollingThread.IsInUse = true;
        }
        finally
        {
            // Child processes, such as the user's scripts, must not inherit these variables.
            Environment.SetEnvironmentVariable(Inline, null);
            Environment.SetEnvironmentVariable(Count, null);
        }
    }
}
