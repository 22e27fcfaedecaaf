using System.Net.Sockets;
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

/// <summary>A socket whose reads continue on the thread pool during the handshake, which signs data and checks certificates.</summary>
internal sealed class HandshakeStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    public bool IsEstablished { get; set; }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        IsEstablished ? base.ReadAsync(buffer, cancellationToken) : ReadAndLeaveAsync(buffer, cancellationToken);

    private async ValueTask<int> ReadAndLeaveAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        var count = await base.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        await PollingThread.LeaveAsync();
        return count;
    }
}
