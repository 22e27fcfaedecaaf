using ActorQuorum.Client.Calls;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;

namespace ActorQuorum.Client.Watches;

internal static class WatchErrors
{
    public static QuorumException Refused(Endpoint endpoint, KeyInterval keys, string reason, Exception? cause)
    {
        if (reason == EtcdErrors.TooManyRequests)
        {
            return new(
                QuorumError.Overloaded,
                $"{endpoint.Address} has no room for another watch. Watches can take a quarter of its limits.client-memory, and a client "
                + "can have 400,000. Raise that setting, or watch a prefix instead of single keys");
        }

        var explained = Denials.Explain(reason, endpoint.Login?.Name, $"watch {Denials.Describe(keys)}");
        return new(QuorumError.Refused, $"{endpoint.Address}: {explained}", cause);
    }
}
