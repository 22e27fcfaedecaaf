using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>The rules of etcd's watch streams that a client needs to resume them.</summary>
internal static class WatchProtocol
{
    /// <summary>Asks the node to end the stream if the node loses its leader, because it then receives no changes.</summary>
    public static Metadata RequireLeader { get; } = new() { { "hasleader", "true" } };

    /// <summary>
    /// Returns the revision from which to resume a watch. A revision is never split across responses, and a response without events
    /// means that nothing changed up to the revision in its header.
    /// </summary>
    public static long GetNextRevision(WatchResponse response) =>
        1 + (response.Events.Count > 0 ? response.Events[^1].Kv.ModRevision : response.Header.Revision);

    /// <summary>Returns the reason without the prefix "rpc error: code = … desc = " that etcd adds.</summary>
    public static string GetCancelReason(WatchResponse response) => response.CancelReason.Split(" desc = ")[^1];

    public static CompactedException Compacted(long fromRevision, WatchResponse response) => new(
        $"cannot watch from revision {fromRevision}: {(GetCancelReason(response) is [_, ..] reason ? reason : "it has been compacted")}",
        response.CompactRevision);

    /// <summary>
    /// Returns the error if a stream was rejected for a reason that no retry can fix, such as a wrong password. Otherwise returns null.
    /// </summary>
    public static CallFailedException? FindPermanentRejection(Endpoint endpoint, RpcException error)
    {
        if (endpoint.Login?.ResetIfRejected(error.Status.Detail) == true) return null;
        var isPermanent = error.StatusCode
            is StatusCode.InvalidArgument or StatusCode.PermissionDenied or StatusCode.Unauthenticated or StatusCode.DataLoss;
        return isPermanent && endpoint.TranslateException(error) is { Failure: CallFailure.Rejected } rejection ? rejection : null;
    }
}
