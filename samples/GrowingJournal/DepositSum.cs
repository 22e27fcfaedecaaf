using System.Globalization;
using ActorQuorum.AkkaHosting;
using ActorQuorum.Stores;

namespace GrowingJournal;

/// <summary>Adds up the deposits. The sum is stored in the same transaction as the offset, so each event counts once.</summary>
internal static class DepositSum
{
    private const string Key = "deposit-sum";

    public static async Task AddAsync(ProjectionBatch batch)
    {
        // If another worker changes the sum first, the projection calls this method again.
        var saved = await batch.Store.GetAsync(Key);
        var sum = Decode(saved) + batch.Events.Sum(found => (int)found.Event);
        batch.Transaction.WhenUnchanged(Key, saved?.ModRevision ?? 0).Put(Key, $"{sum}");
    }

    public static async Task<int> ReadTotalAsync(QuorumStore store) => Decode(await store.GetAsync(Key));

    private static int Decode(StoreEntry? saved) => int.Parse(saved?.Value.ToString() ?? "0", CultureInfo.InvariantCulture);
}
