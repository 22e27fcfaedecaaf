using ActorQuorum.TestKit;

namespace ActorQuorum.Tests.Models;

public sealed class FullStoreRunTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Length", "long")]
    public void A_member_comes_back_to_a_store_of_the_largest_permitted_size(ulong seed) =>
        Should.NotThrow(() => new FullStoreRun(new SimulationOptions { Seed = seed }).Execute());
}
