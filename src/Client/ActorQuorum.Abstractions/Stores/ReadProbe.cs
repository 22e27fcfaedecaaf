using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;

namespace ActorQuorum.Stores;

/// <summary>
/// Minimal queries that serve as read barriers and health probes. A linearizable query completes only after the node has applied every
/// acknowledged write (ReadIndex), so its success proves that the node is up to date.
/// </summary>
internal static class ReadProbe
{
    /// <summary>
    /// A reserved start revision that turns a watch request into a ping. Clients send it to check a watch stream, and the node responds
    /// only after <see cref="IsUpToDateAsync"/> has succeeded.
    /// </summary>
    public const long StrictPing = -2;

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// A query that reads no key: it lists the alarms. It succeeds even while a corruption alarm blocks reads of keys, so that an operator
    /// can still log in.
    /// </summary>
    public static ReadOnlyMemory<byte> Barrier { get; } = Command.Encode(CommandKind.Alarm, new AlarmRequest(), Caller.Process);

    /// <summary>A query that counts a single key.</summary>
    public static ReadOnlyMemory<byte> Query { get; } =
        Command.Encode(CommandKind.Range, new RangeRequest { Key = ByteString.CopyFrom(0), CountOnly = true }, Caller.Process);

    /// <summary>
    /// Whether a node proves within <paramref name="limit"/> that it has applied all acknowledged writes. Its status is not enough, because
    /// a node that lags or hangs can still know a leader.
    /// </summary>
    public static async Task<bool> IsUpToDateAsync(IQuorumNode node, TimeSpan limit, TimeProvider time, CancellationToken cancellationToken)
    {
        if (node.Status.IsCutOff) return false;
        using var timeout = new CancellationTokenSource(limit, time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            // An overloaded node rejects the read although it may be current. Retry until the read succeeds, or the node's applied index
            // advances, which shows that it still receives writes.
            var applied = node.Status.AppliedIndex;
            while (!await TryReadAsync(node, ended.Token).AnyContext() && node.Status.AppliedIndex == applied)
                await Task.Delay(s_pause, time, ended.Token).AnyContext();
            return true;
        }
        catch (Exception error) when (error is QuorumException or OperationCanceledException)
        {
            return false;
        }
    }

    private static async Task<bool> TryReadAsync(IQuorumNode node, CancellationToken cancellationToken)
    {
        try
        {
            await node.QueryAsync(Barrier, Consistency.Linearizable, cancellationToken).AnyContext();
            return true;
        }
        catch (QuorumException error) when (error.Error == QuorumError.Overloaded)
        {
            return false;
        }
    }
}
