using Xunit;
using Xunit.Abstractions;

[assembly: TestCollectionOrderer("ActorQuorum.DefaultSuite.Tests.LongestTestsFirst", "ActorQuorum.DefaultSuite.Tests")]

namespace ActorQuorum.DefaultSuite.Tests;

/// <summary>
/// Keeps the cores busy until the end of the run. Long simulations and tests with real nodes start first, so that the short tests which
/// only compute fill the time while the last nodes wait for elections and leases. The order does not affect any result.
/// </summary>
public sealed class LongestTestsFirst : ITestCollectionOrderer
{
    // Both lists have parts of the names of test collections.
    private static readonly string[] s_longest =
        ["SharedNode", ".FrameTransportTests", ".QuorumLocksTests", ".Tests.Randomized.", ".Api.Tests.Partitions.", "PartitionTests."];

    private static readonly string[] s_withRealNodes =
    [
        "OldPrograms.", ".AkkaHosting.Tests.", ".Api.Tests.", ".Server.Tests.", ".Voting.Tests.Nodes.", ".Tests.Cluster.",
        ".Tests.DataDirectories.", ".Tests.GenericHost.", ".Tests.Locks.", ".Tests.Node.", ".Tests.Platform.", ".Tests.Remoting.",
        ".Tests.Values.",
    ];

    // The IDs are random, which mixes the projects.
    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) => testCollections
        .OrderByDescending(collection => s_longest.Any(collection.DisplayName.Contains))
        .ThenByDescending(collection => s_withRealNodes.Any(collection.DisplayName.Contains))
        .ThenBy(collection => collection.UniqueID);
}
