using ActorQuorum.Journals.Projections;
using ActorQuorum.Stores;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>Counts the requests that the idle projections of one process send.</summary>
internal static class IdleProjectionProperties
{
    private const int Projections = 20;
    private const int Seconds = 10;
    private const int VerificationsPerSecond = 4;

    [PropertyTest("idle-projections", seeds: 1)]
    public static void An_idle_projection_reads_only_its_coordination_keys_and_its_registration_once_a_second(ulong seed) =>
        Simulate(seed, program => RunAsync(new(program.Random), program.Store));

    private static async Task RunAsync(ModelJournal journal, QuorumStore store)
    {
        var coordinationReads = 0;
        var counted = store.WithGatewayDecorator(inner => new Gateway(inner, () => coordinationReads++));
        var router = journal.Connect();
        var processes = Enumerable.Range(0, Projections)
            .Select(number => new ProjectionSettings($"p{number}", router, counted, Tag: null, _ => Task.CompletedTask))
            .Select(projection => new ProjectionProcess(projection, workers: 1, TimeSpan.FromSeconds(10))).ToList();
        foreach (var process in processes) _ = process.RunAsync(default, default);
        await WithinAsync(15, () => processes.TrueForAll(process => process.Status.Problem is null), () => "all must become healthy");
        await PassAsync(3);

        coordinationReads = 0;
        var earlierRequests = journal.Requests;
        await PassAsync(Seconds);

        // The counted time can begin and end in the middle of a poll.
        coordinationReads.ShouldBeInRange((Seconds - 1) * Projections, (Seconds + 1) * Projections);
        (journal.Requests - earlierRequests)
            .ShouldBeInRange((Seconds - 1) * Projections, (Seconds + 1) * (Projections + VerificationsPerSecond));
        processes.ShouldAllBe(process => process.Status.Problem == null);
    }

    private sealed class Gateway(IStoreGateway inner, Action onCoordinationRead) : IStoreGateway
    {
        public ulong ClusterId => inner.ClusterId;

        public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken) =>
            inner.ProposeAsync(command, cancellationToken);

        public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
        {
            if (query.Message.Span.IndexOf("/offsets/"u8) >= 0) onCoordinationRead();
            return inner.QueryAsync(query, consistency, cancellationToken);
        }

        public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
            inner.WatchAsync(watch, cancellationToken);
    }
}
