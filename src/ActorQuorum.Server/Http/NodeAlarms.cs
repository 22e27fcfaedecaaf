using ActorQuorum.Commands;
using ActorQuorum.Etcd;

namespace ActorQuorum.Server.Http;

internal static class NodeAlarms
{
    private static readonly ReadOnlyMemory<byte> s_all = Command.Encode(CommandKind.Alarm, new AlarmRequest(), Caller.Process);

    /// <summary>Returns the active alarms from this node's local state, or an empty list if the query fails.</summary>
    public static async Task<IReadOnlyList<AlarmMember>> ReadAlarmsAsync(this IQuorumNode node, CancellationToken cancellationToken)
    {
        try
        {
            var result = await node.QueryAsync(s_all, Consistency.Serializable, cancellationToken);
            return AlarmResponse.Parser.ParseFrom(result.Payload.Span).Alarms;
        }
        catch (QuorumException)
        {
            return [];
        }
    }
}
