using Xunit;
using Xunit.Abstractions;

[assembly: TestCollectionOrderer("ActorQuorum.DefaultSuite.Tests.LongestTestsFirst", "ActorQuorum.DefaultSuite.Tests")]

namespace ActorQuorum.DefaultSuite.Tests;

/// <summary>
/// Keeps the cores busy until the end of the run. Simulations start first, while the heap is small. Tests with real nodes follow, so that
/// the short tests which only compute fill the time while the last nodes wait for elections and leases. The order does not affect any
/// result.
/// </summary>
public sealed class LongestTestsFirst : ITestCollectionOrderer
{
    // The lists have parts of the names of test collections.
    private static readonly string[] s_simulations = [".Tests.Randomized.", ".Api.Tests.Partitions.", "PartitionTests.", "JobQueue."];

    private static readonly string[] s_longest =
        ["SharedNode", ".QuorumLocksTests", ".EnqueueTests", ".BackupTests", ".TutorialTests", ".CSharpTests"];

    private static readonly string[] s_withRealNodes =
    [
        ".AkkaHosting.Tests.", ".Api.Tests.", ".Server.Tests.", ".Voting.Tests.Nodes.", ".Tests.Cluster.",
        ".Tests.DataDirectories.", ".Tests.GenericHost.", ".Tests.Locks.", ".Tests.Node.", ".Tests.Platform.", ".Tests.Remoting.",
        ".Tests.Values.",
    ];

    // The IDs are random, which mixes the projects.
    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) => testCollections
        .OrderByDescending(IsSimulation)
        .ThenByDescending(collection => s_longest.Any(collection.DisplayName.Contains))
        .ThenByDescending(collection => s_withRealNodes.Any(collection.DisplayName.Contains))
        .ThenBy(collection => collection.UniqueID);

    internal static bool IsSimulation(ITestCollection collection) => s_simulations.Any(collection.DisplayName.Contains);
}
