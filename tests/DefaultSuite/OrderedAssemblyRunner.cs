using System.Reflection;
using Xunit;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace ActorQuorum.DefaultSuite.Tests;

/// <summary>
/// Starts the test collections in exactly the order of <see cref="LongestTestsFirst"/>. xUnit's own runner lets them race for its
/// semaphore, so a long collection could start last, and then leave the cores idle until it had ended.
/// </summary>
internal sealed class OrderedAssemblyRunner(
    ITestAssembly assembly, IEnumerable<IXunitTestCase> testCases, IMessageSink diagnostics, IMessageSink results,
    ITestFrameworkExecutionOptions options) : XunitTestAssemblyRunner(assembly, testCases, diagnostics, results, options)
{
    protected override async Task<RunSummary> RunTestCollectionsAsync(
        IMessageBus messageBus, CancellationTokenSource cancellationTokenSource)
    {
        // The options of the command line are xUnit's business.
        if (ExecutionOptions.MaxParallelThreads() is not null || ExecutionOptions.DisableParallelization() is not null)
            return await base.RunTestCollectionsAsync(messageBus, cancellationTokenSource);

        var total = new RunSummary();
        var collectionsByMustRunAlone = OrderTestCollections().ToLookup(collection => MustRunAlone(collection.Item1));
        var maxParallel = typeof(OrderedAssemblyRunner).Assembly.GetCustomAttribute<CollectionBehaviorAttribute>()!.MaxParallelThreads;

        // The collections that must run alone go first, because the other test processes still keep the cores busy then.
        await RunCollectionsAsync(collectionsByMustRunAlone[true], 1);
        await RunCollectionsAsync(collectionsByMustRunAlone[false], maxParallel);
        return total;

        Task RunCollectionsAsync(IEnumerable<Tuple<ITestCollection, List<IXunitTestCase>>> collections, int atOnce) =>
            Parallel.ForEachAsync(collections, new ParallelOptions { MaxDegreeOfParallelism = atOnce }, async (collection, _) =>
            {
                if (cancellationTokenSource.IsCancellationRequested) return;
                var summary = await RunTestCollectionAsync(messageBus, collection.Item1, collection.Item2, cancellationTokenSource);
                lock (total) total.Aggregate(summary);
            });
    }

    private static bool MustRunAlone(ITestCollection collection) =>
        collection.CollectionDefinition?.GetCustomAttributes(typeof(CollectionDefinitionAttribute)).SingleOrDefault()
            ?.GetNamedArgument<bool>(nameof(CollectionDefinitionAttribute.DisableParallelization)) == true;
}
