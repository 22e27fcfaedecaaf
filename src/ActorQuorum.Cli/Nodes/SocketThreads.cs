using System.Globalization;
using System.Net.Sockets;
using ActorQuorum.Platform.Threads;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// Lets the threads that poll the sockets handle a member's message themselves, which saves waking the thread pool for each one. Code that
/// continues after a socket operation must then not block, or loop without a limit. So only <c>aq</c> does this, and only for a node.
/// </summary>
internal static class SocketThreads
{
    private const string Inline = PollingThread.InlineVariable;
    private const string Count = "DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT";

    /// <summary>Call this before the first socket is used. It does nothing if the operator has set one of the variables.</summary>
    public static void HandleInline()
    {
        if (!OperatingSystem.IsLinux()) return;
        if ((Environment.GetEnvironmentVariable(Inline) ?? Environment.GetEnvironmentVariable(Count)) is not null) return;
        Environment.SetEnvironmentVariable(Inline, "1");
        Environment.SetEnvironmentVariable(Count, Math.Clamp(Environment.ProcessorCount / 2, 1, 8).ToString(CultureInfo.InvariantCulture));
        try
        {
            // The runtime reads the variables once, for the first socket.
            using var first = new Socket(SocketType.Stream, ProtocolType.Tcp);
            PollingThread.IsInUse = true;
        }
        finally
        {
            // Role scripts must not inherit them.
            Environment.SetEnvironmentVariable(Inline, null);
            Environment.SetEnvironmentVariable(Count, null);
        }
    }
}
