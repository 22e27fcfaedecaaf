using ActorQuorum.Client;
using ActorQuorum.Formats.Generator.Builds;
using ActorQuorum.Formats.Generator.Scenarios;
using ActorQuorum.Stores;
using static ActorQuorum.Formats.Generator.Application.Ledger;

namespace ActorQuorum.Formats.Generator.Repairs;

/// <summary>
/// Stores two journals with the same history: the node's snapshot covers the first, and only its log has the second. Each has a stopped
/// projection into SQLite that was rewound and has not received two erasure notices, and a persistence ID that awaits its repair.
/// </summary>
/// <remarks>The journal's libraries are those of the generator's own build, so pass the program of the same commit.</remarks>
internal sealed class RepairScenario(Workspace workspace, QuorumStore store, string journal)
{
    public const string InSnapshot = "in-snapshot";
    public const string InLog = "in-log";

    /// <summary>Has five events. It is the only ID of the second worker, so that the erasures do not affect that worker's rows.</summary>
    public const string Kept = "bob";

    public const string Erased = "carol";
    public const string Repaired = "dave";

    /// <summary>The export of <see cref="Repaired"/>. This file and the following ones are in a folder with the journal's name.</summary>
    public const string Export = "export.jsonl";

    /// <summary>The read model after event 1 of <see cref="Kept"/>. Event 2 was deleted later.</summary>
    public const string TooOldDatabase = "1.db";

    /// <summary>The read model after event 2, which is behind the offsets in the cluster.</summary>
    public const string EarlierDatabase = "2.db";

    /// <summary>The read model after event 3, to which the projection has returned after handling event 4.</summary>
    public const string CurrentDatabase = "3.db";

    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);

        // With smaller files, the node would reclaim the space of compacted values, which ends with a snapshot.
        workspace.Configure(1, [1], "storage.segment-size = 4MiB");
        await workspace.StartWithAsync(1, "snapshot { entries = 10, trailing-entries = 1 }");
        await workspace.RunAsync("put", "app/counter", "1", "--endpoints", Ports.Client(1));
        await WriteAsync(InSnapshot);
        await workspace.WaitForSnapshotsAsync(1);
        await workspace.StopAsync(1);

        await workspace.StartAsync(1);
        var index = await workspace.GetLastIndexAsync(1);
        await WriteAsync(InLog);
        var expected = await workspace.RecordCompactedAsync(1);
        await workspace.StopAsync(1);
        workspace.RequireLogAfter(index, 1);
        examples.Add("repair", expected, workspace.Root, "n1.conf", "data", InSnapshot, InLog);

        async Task WriteAsync(string journal)
        {
            Directory.CreateDirectory(Path.Combine(workspace.Root, journal));
            using var client = new QuorumClient(Ports.Client(1));
            var scenario = new RepairScenario(workspace, client.Store, journal);
            await scenario.ProjectAsync();
            await scenario.RewindAsync();
            await scenario.EraseAsync();
        }
    }

    private static Append Deposit(params string[] events) => new([SqlApplication.Tag], events);

    private async Task ProjectAsync()
    {
        await using var application = new SqlApplication(store, journal, Path.Combine(workspace.Root, $"{journal}.db"));
        await application.StartAsync();

        // Deleting the snapshot that replaces deleted events needs a command of its own.
        await application.AskAsync("erin", new Append([], "one"), new Save("state"), new DeleteEventsTo(1), new DeleteSnapshotAt(1));
        await AppendAsync(Erased, "one");
        await AppendAsync(Repaired, "one", "two");
        await AppendAsync(Kept, "one");
        await application.BackUpDatabaseAsync(GetPath(TooOldDatabase));
        await AppendAsync(Kept, "two");
        await application.BackUpDatabaseAsync(GetPath(EarlierDatabase));

        // The journal retains the deleted events until the projection has reported its offset, and only then records them as dropped.
        await application.AskAsync(Kept, new Save("state"), new DeleteEventsTo(2));
        var retained = StoreRange.StartingWith($"akka-persistence/{journal}/k");
        await Wait.UntilAsync(async () => (await store.RangeAsync(retained)).Count == 0, "the deleted events are dropped");
        await AppendAsync(Kept, "three");
        await application.BackUpDatabaseAsync(GetPath(CurrentDatabase));
        await AppendAsync(Kept, "four");

        async Task AppendAsync(string id, params string[] events)
        {
            await application.AskAsync(id, Deposit(events));
            await application.WaitForProjectionAsync(id);
        }
    }

    /// <summary>Lets the projection find a restored database, so that it records how far it had come.</summary>
    private async Task RewindAsync()
    {
        var failed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var application = new SqlApplication(store, journal, GetPath(CurrentDatabase)) { HandlerFailed = failed };
        await application.StartAsync();
        await failed.Task.WaitAsync(Wait.Limit);
        await application.AskAsync(Kept, Deposit("five"));
    }

    private async Task EraseAsync()
    {
        await RunAsync("erase", Erased, "--yes");
        await RunAsync("export", GetPath(Export), Repaired);
        await RunAsync("erase", Repaired, "--exported", GetPath(Export), "--yes");

        Task RunAsync(params string[] words) =>
            workspace.RunAsync(["journal", .. words, "--key-prefix", journal, "--endpoints", Ports.Client(1)]);
    }

    private string GetPath(string file) => Path.Combine(workspace.Root, journal, file);
}
