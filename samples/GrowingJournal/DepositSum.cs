using System.Globalization;
using ActorQuorum;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;

namespace GrowingJournal;

/// <summary>
/// Adds up the deposits of one range of slices. The sum and the offset are one value, so each event counts once, wherever the sharded
/// daemon process restarts this worker.
/// </summary>
internal sealed class DepositSum : ReceiveActor
{
    public const int Workers = 4;
    private const string Prefix = "deposit-sums/";

    public DepositSum(int worker, QuorumStore store)
    {
        // The materializer ends the query when this actor stops. After an error, the daemon process starts the actor again.
        var journal = Context.System.ReadJournalFor<QuorumReadJournal>(QuorumReadJournal.Identifier);
        ProjectAsync(journal, worker, store, Context.Materializer()).PipeTo(Self, success: () => PoisonPill.Instance);
        Receive<Status.Failure>(_ => Context.Stop(Self));
    }

    public static async Task<int> ReadTotalAsync(QuorumStore store) =>
        (await store.RangeAsync(StoreRange.StartingWith(Prefix))).Entries.Sum(entry => Decode(entry).Sum);

    private static async Task ProjectAsync(QuorumReadJournal journal, int worker, QuorumStore store, IMaterializer materializer)
    {
        var key = $"{Prefix}{worker}";
        var saved = await store.GetAsync(key);
        var (sum, offset) = Decode(saved);
        var revision = saved?.ModRevision ?? 0;
        var events = journal.ForSlices(SliceRange.ForWorker(worker, Workers)).EventsByTag("deposits", JournalOffset.Parse(offset));
        await foreach (var found in events.RunAsAsyncEnumerable(materializer))
        {
            sum += (int)found.Event;
            (var isStored, revision) = await store.CompareAndSetAsync(key, revision, $"{sum} {found.Offset}");
            if (!isStored) return; // Another instance of this worker has taken over.
        }
    }

    private static (int Sum, string? Offset) Decode(StoreEntry? saved) =>
        saved?.Value.ToString().Split(' ') is [var sum, var offset] ? (int.Parse(sum, CultureInfo.InvariantCulture), offset) : (0, null);
}
