using System.Reflection;
using Xunit;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace ActorQuorum.DefaultSuite.Tests;

/// <summary>
/// Starts the test collections in exactly the order of <see cref="LongestTestsFirst"/>. xUnit's own runner lets them race for its
/// semaphore, so a long collection could start last, and then leave the cores idle until it had ended.
/// </summary>
/// <remarks>
/// A collection takes one of a fixed number of slots. A simulation takes several, because it never waits: running more simulations than
/// there are cores would only enlarge the heap, which the TestKit collects whenever it looks for unobserved exceptions.
/// </remarks>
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

        var slotCount = typeof(OrderedAssemblyRunner).Assembly.GetCustomAttribute<CollectionBehaviorAttribute>()!.MaxParallelThreads;
        using var freeSlots = new SemaphoreSlim(slotCount);
        List<Task<RunSummary>> runs = [];

        // The collections that must run alone go first, because the compatibility tests still keep the cores busy then.
        foreach (var (collection, tests) in OrderTestCollections().OrderByDescending(next => MustRunAlone(next.Item1)))
        {
            var slots = MustRunAlone(collection) ? slotCount
                : LongestTestsFirst.IsSimulation(collection) ? Math.Max(1, slotCount / (Environment.ProcessorCount + 1))
                : 1;
            for (var i = 0; i < slots; i++) await freeSlots.WaitAsync();
            if (cancellationTokenSource.IsCancellationRequested) break;
            runs.Add(Task.Run(async () =>
            {
                try
                {
                    return await RunTestCollectionAsync(messageBus, collection, tests, cancellationTokenSource);
                }
                finally
                {
                    freeSlots.Release(slots);
                }
            }));
        }

        var total = new RunSummary();
        foreach (var summary in await Task.WhenAll(runs)) total.Aggregate(summary);
        return total;
    }

    private static bool MustRunAlone(ITestCollection collection) =>
        collection.CollectionDefinition?.GetCustomAttributes(typeof(CollectionDefinitionAttribute)).SingleOrDefault()
            ?.GetNamedArgument<bool>(nameof(CollectionDefinitionAttribute.DisableParallelization)) == true;
}
