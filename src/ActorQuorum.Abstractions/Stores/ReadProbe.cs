using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;

namespace ActorQuorum.Stores;

/// <summary>Minimal queries. Run linearizably, they bring this node up to date.</summary>
internal static class ReadProbe
{
    /// <summary>The start revision of a ping that a node answers only after <see cref="IsUpToDateAsync"/>.</summary>
    public const long StrictPing = -2;

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(100);

    /// <summary>Reads no key, so that an operator can still log in to a member whose keys differ.</summary>
    public static ReadOnlyMemory<byte> Barrier { get; } = Command.Encode(CommandKind.Alarm, new AlarmRequest(), Caller.Process);

    /// <summary>Counts one key.</summary>
    public static ReadOnlyMemory<byte> Query { get; } =
        Command.Encode(CommandKind.Range, new RangeRequest { Key = ByteString.CopyFrom(0), CountOnly = true }, Caller.Process);

    /// <summary>
    /// Whether a node shows in time that it has all acknowledged writes. Its status cannot tell that, because a node that lags or
    /// hangs can know a leader.
    /// </summary>
    public static async Task<bool> IsUpToDateAsync(IQuorumNode node, TimeSpan limit, TimeProvider time, CancellationToken cancellationToken)
    {
        if (node.Status.IsCutOff) return false;
        using var timeout = new CancellationTokenSource(limit, time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            // An overloaded node refuses the read. It is then enough that the node goes on applying writes.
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
