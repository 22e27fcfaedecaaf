using ActorQuorum.Etcd;
using ActorQuorum.Proofs.Loads;
using Grpc.Core;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>A heavy reader. It visits all keys of the load again and again, on the bystander's first member.</summary>
internal static class Scanner
{
    public const int Count = 16;

    public static RangeRequest CreateRequest(int limit) => new()
    {
        Key = NodeConnection.Key(LoadKeys.Prefix), RangeEnd = NodeConnection.Key("load0"), Limit = limit, Serializable = true,
    };

    public static async Task RunAsync(CancellationToken stop)
    {
        using var node = new NodeConnection(1);
        var request = CreateRequest(limit: 1);
        request.SortTarget = RangeRequest.Types.SortTarget.Mod;
        request.SortOrder = RangeRequest.Types.SortOrder.Descend;
        while (true)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100), stop);
            try
            {
                await node.SendAsync(request, stop);
            }
            catch (RpcException)
            {
                // A scan may be refused.
            }
        }
    }
}
