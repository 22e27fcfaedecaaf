// Runs two replicas of the application under partitions, pauses and crashes.
using ActorQuorum.TestKit.Hosting;
using ActorQuorum.TestKit.Searches;
using Xunit;

namespace PartitionTests;

public class HostedShopTests
{
    [Fact]
    public void Each_order_is_booked_once() => FaultSearch.Run((cluster, faults) =>
    {
        var inbox = new OrderInbox([1, 2, 3]);   // outside the simulation, so faults do not affect it
        cluster.StartHost("ann", builder => builder.AddShop(inbox));
        cluster.StartHost("bob", builder => builder.AddShop(inbox));

        faults.Run(until: () => inbox.Orders.Count == 0);

        Assert.Equal([1, 2, 3], inbox.Booked);
    }, new() { Seeds = 8 });
}
