using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using Grpc.Core;

namespace ActorQuorum.Client.Watches;

/// <summary>
/// Creates the errors of a <see cref="WatchStream"/>: the public ones that end a watch, and the internal ones that make the stream fail
/// over.
/// </summary>
internal static class WatchErrors
{
    public static QuorumException Rejected(Endpoint endpoint, SharedWatch watch, string reason, Exception? cause)
    {
        if (EtcdErrors.Read(reason) == ErrorCode.TooManyRequests)
        {
            return new(
                QuorumError.Overloaded,
                $"{endpoint.Address} cannot accept another watch, because watches are limited to a quarter of its limits.client-memory "
                + "and to 400,000 per client. Raise that setting, or watch a prefix instead of single keys");
        }

        cause ??= endpoint.CreateException(CallFailure.Rejected, reason);
        var needed = watch.WaiterPrefix is { } prefix ? LockWaiter.AllKeys(LockWaiter.GetName(prefix)) : watch.Keys;
        var explained = AuthErrorMessages.Explain(reason, endpoint.Login?.Name, $"watch {AuthErrorMessages.Describe(needed)}");
        return new(QuorumError.Refused, $"{endpoint.Address}: {explained}", cause);
    }

    public static QuorumException IgnoresIds(Endpoint endpoint) => new(
        QuorumError.Refused, $"{endpoint.Address} ignores the IDs of watches, as etcd's grpc-proxy does; connect to the members directly");

    public static QuorumException NotResumed(long revision, CallFailedException outage) =>
        new(QuorumError.NoLeader, $"no node can resume the watch at revision {revision}; last error: {outage.Message}.", outage);

    public static CallFailedException Silent(Endpoint endpoint) =>
        endpoint.CreateException(CallFailure.ResponseLost, "the node is not responding");

    /// <summary>Describes the end of a stream whose watches can resume.</summary>
    public static CallFailedException Interrupted(Endpoint endpoint, Exception? error)
    {
        var failure = error is RpcException ended ? endpoint.TranslateException(ended) : error as CallFailedException;
        if (failure is { IsRejection: false }) return failure;
        return endpoint.CreateException(CallFailure.Unavailable, failure?.Message ?? "the node ended the watch", error);
    }
}
