using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Tests.Journals;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Readers;

/// <summary>Epochs of up to several pages are read up to random revisions. Each entry must come once, in order, and not early.</summary>
internal static class IndexPageSearch
{
    private static readonly PersistenceKeys s_keys = new("j");

    [SearchKind("indexpages", seeds: 4)]
    public static void Run(ulong seed) => RunAsync(new((int)seed)).GetAwaiter().GetResult();

    private static async Task RunAsync(Random random)
    {
        var rig = new JournalRig();
        List<(int Epoch, long Revision, long Number)> stored = [];
        int[] sizes = [0, 1, random.Next(50), random.Next(1500), random.Next(2047, 2050), random.Next(2050, 3000)];
        random.Shuffle(sizes);
        foreach (var (number, size) in sizes.Index())
        {
            var epoch = new Epoch(number, rig.Disk.Store.Revision);
            foreach (var records in Enumerable.Range(stored.Count + 1, size).Chunk(random.Next(300, 1000)))
            {
                var puts = records.Select((record, position) => Txn.Put(
                    s_keys.IndexKey(null, number, KeyName.Of($"{random.Next(99)}"), record), epoch.EncodeIndexValue(position)));
                await rig.Store.CommitAsync(new TxnRequest { Success = { Txn.Fit([.. puts]) } }, default);
                stored.AddRange(records.Select(record => (number, rig.Disk.Store.Revision, (long)record)));
            }
        }

        for (var first = 0; first < sizes.Length; first++)
        {
            var cursor = new IndexCursor(new(rig.Store), s_keys.AllIndex, first);
            List<long> read = [];
            for (var revision = 0; revision < stored[^1].Revision;)
            {
                revision += random.Pick(1, 2, 9);
                while (read.Count <= stored.Count && await cursor.ReadAsync(revision, default) is { Count: > 0 } page)
                    read.AddRange(page.Select(entry => entry.LastSequenceNr));
                var expected = stored.Where(entry => entry.Epoch >= first && entry.Revision <= revision).Select(entry => entry.Number);
                read.SequenceEqual(expected).ShouldBeTrue($"from epoch {first} to revision {revision}");
            }
        }
    }
}
