using ActorQuorum.Etcd;
using ActorQuorum.Proofs.Loads;
using Grpc.Core;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>Watches one group of the first writer's keys, again and again from the oldest revision that the store has.</summary>
internal static class PastWatcher
{
    private static readonly TimeSpan s_watchTime = TimeSpan.FromSeconds(5);

    public static async Task RunAsync(PressurePlan plan, int group, CancellationToken stop)
    {
        using var node = new NodeConnection(plan.GetMember(writer: 0));
        var keys = new LoadKeys(plan.Shape, writer: 0).DeleteGroups(group, group);
        var watch = new WatchCreateRequest { Key = keys.Key, RangeEnd = keys.RangeEnd, StartRevision = 1 };
        while (true)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), stop);
            using var call = node.Watch(s_watchTime, stop);
            try
            {
                await call.RequestStream.WriteAsync(new() { CreateRequest = watch }, stop);
                await foreach (var response in call.ResponseStream.ReadAllAsync(stop))
                {
                    watch.StartRevision = Math.Max(watch.StartRevision, response.CompactRevision);
                    if (response.Canceled) break;
                }
            }
            catch (RpcException)
            {
                // The time is over, or the node has shed the watcher.
            }
        }
    }
}
