using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Stores;

namespace ActorQuorum.Server.Calls;

/// <summary>Reads etcd's alarms (NOSPACE and CORRUPT) without needing a leader, for health checks and status reports.</summary>
internal static class AlarmQuery
{
    /// <summary>Returns the active alarms from this node's local state, or an empty list if the query fails.</summary>
    /// <remarks>A node that is replaying its log reports no alarms, because they may have been cleared long ago.</remarks>
    public static async Task<IReadOnlyList<AlarmMember>> ReadAlarmsAsync(this IQuorumNode node, CancellationToken cancellationToken)
    {
        if (IServedNode.Of(node)?.Starting is not null) return [];
        try
        {
            var result = await node.QueryAsync(ReadProbe.Barrier, Consistency.Serializable, cancellationToken);
            return AlarmResponse.Parser.ParseFrom(result.Payload.Span).Alarms;
        }
        catch (QuorumException)
        {
            return [];
        }
    }
}
