using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.PropertyTests.Lsm;
using ActorQuorum.Tests.Journals;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// Reads the journal's index of all events up to random revisions. Each entry must arrive once, in order, and not before its revision.
/// </summary>
internal static class QueryPagingProperties
{
    private static readonly PersistenceKeys s_keys = new("j");

    [PropertyTest("query-paging", seeds: 4)]
    public static void Paging_returns_each_index_entry_once_and_in_order(ulong seed) => RunAsync(new((int)seed)).GetAwaiter().GetResult();

    private static async Task RunAsync(Random random)
    {
        var node = new DiskJournalCluster();
        List<(int Epoch, long Revision, long Number)> stored = [];
        int[] sizes = [0, 1, random.Next(50), random.Next(1500), random.Next(2047, 2050), random.Next(2050, 3000)];
        random.Shuffle(sizes);
        foreach (var (number, size) in sizes.Index())
        {
            var epoch = new Epoch(number, node.Revision);
            foreach (var records in Enumerable.Range(stored.Count + 1, size).Chunk(random.Next(300, 1000)))
            {
                var puts = records.Select((record, position) => Txn.Put(
                    s_keys.IndexKey(null, number, KeyName.Of($"{random.Next(99)}"), record), epoch.EncodeIndexValue(position)));
                await node.Store.CommitAsync(new TxnRequest { Success = { OldJournalPlugin.NestIfNeeded([.. puts]) } }, default);
                stored.AddRange(records.Select(record => (number, node.Revision, (long)record)));
            }
        }

        for (var first = 0; first < sizes.Length; first++)
        {
            var cursor = new IndexCursor(new(node.Store), s_keys.AllIndex, first);
            List<long> read = [];
            for (var revision = 0; revision < stored[^1].Revision;)
            {
                revision += random.Pick(1, 2, 9);
                while (read.Count <= stored.Count && await cursor.ReadAsync(revision, default) is { Count: > 0 } page)
                    read.AddRange(page.Select(entry => entry.LastSequenceNr));
                var expected = stored.Where(entry => entry.Epoch >= first && entry.Revision <= revision).Select(entry => entry.Number);
                ModelReads.RequireSame(read, expected, $"the entries from epoch {first} to revision {revision}");
            }
        }
    }
}
