namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class FullStoreTests
{
    public static TheoryData<ulong> Seeds { get; } = [.. Enumerable.Range(1, 8).Select(seed => (ulong)seed)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_member_comes_back_to_a_store_of_the_largest_permitted_size(ulong seed) =>
        Should.NotThrow(() => new FullStoreRun(new SimulationOptions { Seed = seed }).Execute());
}
