using ActorQuorum.AkkaHosting;
using ActorQuorum.Stores;
using Akka.Hosting;
using Akka.Persistence.Query;

namespace ActorQuorum.Formats.Generator.Application;

/// <summary>
/// A projection whose read model lists the handled sequence numbers of each persistence ID. A wrong offset therefore shows as a gap or as
/// a duplicate in a list.
/// </summary>
internal static class SequenceProjection
{
    private const string Prefix = "handled/";

    public static void AddTo(AkkaConfigurationBuilder akka, string tag) =>
        akka.WithQuorumProjection("sequences", ProjectionQuery.ByTag(tag), HandleAsync, options =>
        {
            options.Workers = 2;
            options.ContinuesAfterRestore = true;
        });

    /// <summary>Waits until the projection has handled the given events, and returns the read model.</summary>
    public static async Task<List<string>> CatchUpAsync(QuorumStore store, List<EventEnvelope> events, CancellationToken timeout)
    {
        using var pollTimer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (true)
        {
            var model = (await store.RangeAsync(StoreRange.StartingWith(Prefix), cancellationToken: CancellationToken.None)).Entries
                .ToDictionary(entry => $"{entry.Key}", entry => $"{entry.Value}");
            List<string> lines = [.. model.Select(pair => $"{pair.Key}:{pair.Value}").Order(StringComparer.Ordinal)];
            if (events.TrueForAll(IsHandled)) return lines;
            if (timeout.IsCancellationRequested) throw new TimeoutException($"The projection has only {string.Join(", ", lines)}.");
            await pollTimer.WaitForNextTickAsync(CancellationToken.None);

            bool IsHandled(EventEnvelope envelope) =>
                model.GetValueOrDefault(Prefix + envelope.PersistenceId, "").Split(' ').Contains($"{envelope.SequenceNr}");
        }
    }

    private static async Task HandleAsync(ProjectionBatch batch)
    {
        foreach (var events in batch.Events.GroupBy(envelope => Prefix + envelope.PersistenceId))
        {
            var saved = await batch.Store.GetAsync(events.Key);
            batch.Transaction.Put(events.Key, $"{saved?.Value} {string.Join(' ', events.Select(envelope => envelope.SequenceNr))}");
        }
    }
}
