using ActorQuorum.Commands;
using ActorQuorum.Node;
using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// Passes the writes of remote clients to the node, together with the time that they may wait for a leader. A client whose deadline expires
/// must assume that its write may be applied, so the node rejects a write that is still waiting shortly before that deadline.
/// </summary>
/// <remarks>This applies only to writes with a write number. etcd's clients send none, and time out as they do with etcd.</remarks>
internal static class ClientWrites
{
    /// <summary>The time for the node's next clock tick, and for the rejection to reach the client.</summary>
    private static readonly TimeSpan s_responseTime = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns how long a write may wait for a leader, or null if only the node's own timeout applies.</summary>
    public static TimeSpan? GetMaxWait(ClientCall call) =>
        call.Deadline == DateTime.MaxValue || call.GetHeader(WriteEnvelope.NumberHeader).Count == 0
            ? null
            : GetMaxWait(call.Deadline - Scheduler.UtcNow);

    /// <summary>A write with little time left still waits for three quarters of it.</summary>
    public static TimeSpan GetMaxWait(TimeSpan timeLeft) => timeLeft - (timeLeft / 4 < s_responseTime ? timeLeft / 4 : s_responseTime);

    /// <summary>Adds the call's <see cref="WriteMetadata"/> to a command, and proposes it.</summary>
    public static ValueTask<CommandResult> ProposeForAsync(this IQuorumNode node, ServerCallContext context, ReadOnlyMemory<byte> command)
    {
        var call = ClientCall.Of(context);
        return ProposeAsync(node, WriteMetadata.Wrap(command, call), GetMaxWait(call), call.IsJson, call.CancellationToken);
    }

    // ProposeInBatchAsync resumes the callers of many writes one after another on one thread. It is not used for JSON, because converting a
    // very large response would delay the other callers.
    public static ValueTask<CommandResult> ProposeAsync(
        IQuorumNode node, ReadOnlyMemory<byte> command, TimeSpan? maxWait, bool isJson, CancellationToken cancellationToken) =>
        node is IServedNode served && !isJson
            ? served.ProposeInBatchAsync(command, maxWait, cancellationToken)
            : new(node.ProposeAsync(command, cancellationToken));
}
