using System.Runtime.CompilerServices;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Proofs.JournalOperators;

namespace ActorQuorum.Tests.Journals.Fakes;

/// <summary>The actions of applications and operators on a journal, and assertions about their outcome.</summary>
internal static class JournalTools
{
    public static Task ShouldFailAsync(this Task work, [CallerArgumentExpression(nameof(work))] string workText = "") =>
        work.ShouldSucceedIfAsync(succeeds: false, state: null, workText);

    /// <summary>Checks that the work either succeeds or fails with a <see cref="QuorumException"/>, as expected.</summary>
    public static async Task ShouldSucceedIfAsync(
        this Task work, bool succeeds, string? state = null, [CallerArgumentExpression(nameof(work))] string workText = "")
    {
        if (await FakeJournal.SucceedsAsync(work) == succeeds) return;
        var (expected, actual) = succeeds ? ("success", work.Exception!.InnerException!.Message) : ("a QuorumException", "success");
        Assert.Fail($"{workText}\nexpected: {expected}\nactual:   {actual}\n{state}");
    }

    public static Task<ListActor> StartAsync(this PluginProcess process, string id) => new ListActor(process, id).RecoverAsync();

    public static async Task<int[]> RecoverAsync(this FakeJournal site, string id) => (await site.Connect().StartAsync(id)).State;

    public static async Task SettleAsync(this PluginProcess process)
    {
        foreach (var router in process.Routers) await new IdRecordMover(router).CompleteMovesAsync(default);
    }

    public static Task<List<FoundEvent>> QueryAsync(this PluginProcess process, string? tag = null) =>
        new MultiClusterQueries(process.Journal, IsLive: false).ByTagAsync(tag, JournalPosition.Start).ListAsync();

    public static async Task<List<T>> ListAsync<T>(this IAsyncEnumerable<IEnumerable<T>> pages)
    {
        List<T> found = [];
        await foreach (var page in pages) found.AddRange(page);
        return found;
    }

    public static async Task<(List<ExportItem> File, bool HasProblems)> ExportAsync(this PluginProcess process, string? id = null)
    {
        var export = new JournalExport(process.Journal, process.Snapshots);
        List<ExportItem> file = [];
        await foreach (var item in id is null ? export.ReadAllAsync(default) : export.ReadIdAsync(id, default)) file.Add(item);
        return (file, !export.Problems.IsEmpty);
    }

    public static async Task<JournalImport> ImportAsync(
        this PluginProcess process, List<ExportItem> file, ProjectionsOnImport choice = ProjectionsOnImport.Reject)
    {
        var import = new JournalImport(process.Journal, process.Snapshots, () => file) { Choice = choice };
        await import.RunAsync(default);
        return import;
    }

    public static Task DamageAsync(this FakeJournal site, KeyValue entry) =>
        Task.WhenAll(site.Clusters.Where(cluster => cluster.Value.Get(entry.Key) is not null).Select(cluster =>
            site.Open(cluster.Key).CommitAsync(new TxnRequest { Success = { Txn.Put(entry.Key, PackedWriter.Empty) } }, default)));

    /// <summary>Requires that a snapshot or an unfinished upload leads to each chunk.</summary>
    public static void RequireNoStrayChunks(this FakeJournal site)
    {
        var saved = site.List("s").Select(entry => SnapshotManifest.Decode(entry).Upload).OfType<Guid>();
        var uploads = saved.Concat(site.List("u").Select(marker => new PackedReader(marker).Id()));
        var chunks = uploads.SelectMany(upload => site.Clusters.Values.SelectMany(cluster => cluster.List(site.Keys[^1].Chunks(upload))));
        site.List("c").Count.ShouldBe(chunks.Count());
    }
}
