using Xunit;
using Xunit.Abstractions;

[assembly: TestCollectionOrderer("ActorQuorum.DefaultSuite.Tests.LongestTestsFirst", "ActorQuorum.DefaultSuite.Tests")]

namespace ActorQuorum.DefaultSuite.Tests;

/// <summary>
/// Keeps the cores busy until the end of the run. The longest test collections start first, and those that never wait start last, so that
/// they compute while the last tests with real nodes wait for elections and leases. The order does not affect any result.
/// </summary>
public sealed class LongestTestsFirst : ITestCollectionOrderer
{
    private static readonly string[] s_longest =
        ["SharedNode", ".QuorumLocksTests", ".AkkaHosting.Tests.Randomized.", ".Api.Tests.Partitions.", "PartitionTests."];

    private static readonly string[] s_withoutWaits = [".Core.Tests.", ".TestKit.Tests.", ".Tests.Lsm.", ".Tests.StateMachine."];

    // The IDs are random, which mixes the projects.
    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) => testCollections
        .OrderByDescending(collection => s_longest.Any(collection.DisplayName.Contains))
        .ThenBy(collection => s_withoutWaits.Any(collection.DisplayName.Contains))
        .ThenBy(collection => collection.UniqueID);
}
